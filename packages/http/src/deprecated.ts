/** Keeps programs of Caucus 0.1.0 working. */
import { defaultsOf } from "@caucus/base";
import { DIALECTS, type DialectName, HTTP_OPTIONS, type HttpLimits } from "./defaults.ts";

export { DIALECTS, type DialectName } from "./defaults.ts";

/** @deprecated Use `HTTP_OPTIONS` of `@caucus/http/defaults`. */
export const HTTP_DEFAULTS: HttpLimits & {
  readonly corsOrigins: readonly string[];
  readonly dialects: readonly DialectName[];
  readonly forwardWrites: boolean;
  readonly listenOption: string;
} = {
  ...defaultsOf(HTTP_OPTIONS),
  corsOrigins: [],
  dialects: DIALECTS,
  forwardWrites: true,
  listenOption: "--listen",
};
