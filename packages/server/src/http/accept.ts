/**
 * Returns whether `Accept` prefers a type to the usual one of this answer: it must name the type, and
 * not give the other one a higher quality. `*` and `application/*` stand for the other one.
 */
export function prefers(accept: string | undefined, wanted: string, usual: string): boolean {
  if (accept === undefined || accept === "*/*") return false;
  const qualities = new Map<string, number>();
  for (const range of accept.toLowerCase().split(",")) {
    const [name = "", ...parameters] = range.split(";").map((part) => part.trim());
    const quality = parameters.find((parameter) => parameter.startsWith("q="));
    qualities.set(name, quality === undefined ? 1 : Number(quality.slice(2)) || 0);
  }
  const wantedQuality = qualities.get(wanted) ?? 0;
  const named = qualities.get(usual);
  const usualQuality = named ?? qualities.get("application/*") ?? qualities.get("*/*") ?? 0;
  if (wantedQuality === 0) return false;
  return named === undefined ? wantedQuality >= usualQuality : wantedQuality > usualQuality;
}
