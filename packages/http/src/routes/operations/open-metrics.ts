export const OPEN_METRICS = "application/openmetrics-text";
export const OPEN_METRICS_TYPE: string = `${OPEN_METRICS}; version=1.0.0; charset=utf-8`;

/**
 * Turns the text format of Prometheus into OpenMetrics 1.0. All series keep their names and labels.
 * `prom-client` can write either format but not both, because it renames its counters for this one.
 */
export function openMetricsOf(prometheus: string): string {
  const text = prometheus
    .replace(/^# HELP (\w+)_total (.*)\n# TYPE \w+ counter$/gm, "# HELP $1 $2\n# TYPE $1 counter")
    .replace(/^# HELP .*/gm, (line) => line.replaceAll('"', '\\"'))
    .replace(/\n{2,}/g, "\n");
  return `${text}# EOF\n`;
}
