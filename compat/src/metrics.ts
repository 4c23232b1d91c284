import { type Offer, placeOf } from "./offer.ts";

/**
 * The metrics of a build, with their types and labels. One node does not show them all, so those of
 * `page` count too: the table in docs/operating/metrics.md, which a test of packages/http keeps true.
 */
export function metricsOf(scrape: string, page: string): Offer {
  const offer: Offer = new Map();
  const add = (name: string, words: readonly string[]): void => {
    offer.set(name, placeOf([...(offer.get(name)?.words ?? []), ...words]));
  };
  for (const [, name = "", type = ""] of scrape.matchAll(/^# TYPE (\w+) (\w+)$/gm)) {
    // The others depend on the platform and on the version of Node.js.
    if (/^(caucus_|process_(cpu|resident|start)|nodejs_(eventloop|heap_size))/.test(name)) {
      add(name, [type]);
    }
  }
  for (const [, name = "", type = "", labels = ""] of page.matchAll(
    /^\| `(caucus_\w+)` \| (\w+) \|([^|]*)\|/gm,
  )) {
    add(name, [type, ...(labels.match(/\w+/g) ?? []).map((label) => `label ${label}`)]);
  }
  return offer;
}
