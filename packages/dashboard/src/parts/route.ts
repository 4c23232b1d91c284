/** Each view has a URL. It is all in the fragment, so names of keys reach no log of a proxy. */
import { useEffect, useState } from "preact/hooks";
import { NEEDS_TOKEN } from "./session.ts";

export interface Route {
  /** Empty at the start. */
  readonly page: string;
  readonly query: URLSearchParams;
}

type Parameters = Readonly<Record<string, string | undefined>>;

export function hrefOf(page: string, parameters: Parameters = {}): string {
  const given = Object.entries(parameters).flatMap(([name, value]) =>
    value ? [[name, value]] : [],
  );
  const query = new URLSearchParams(given).toString().replaceAll("%2F", "/");
  return query === "" ? `#/${page}` : `#/${page}?${query}`;
}

/** The parameters that show a key within its folder. */
export function placeOf(key: string): Parameters {
  return { prefix: key.slice(0, key.lastIndexOf("/") + 1), key };
}

/** This view, on the dashboard of a member. With a secret that has HTTPS, though an agent has not. */
export function hrefAt(apiAddress: string | undefined): string {
  return `${NEEDS_TOKEN ? "https:" : location.protocol}//${apiAddress}/ui/${location.hash}`;
}

export function go(page: string, parameters?: Parameters): void {
  location.hash = hrefOf(page, parameters);
}

function currentRoute(): Route {
  const [, page = "", query = ""] = /^#\/([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { page, query: new URLSearchParams(query) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const follow = (): void => setRoute(currentRoute());
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}
