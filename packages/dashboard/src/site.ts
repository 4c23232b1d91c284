/** The built files of the dashboard. This is all that a node loads of the package. */
export const SITE: URL = new URL("../dist/site/", import.meta.url);
