import type { Registry } from "prom-client";
import type { AccessRefusals } from "../auth/access-refusals.ts";
import { counterBy, named } from "./series.ts";

export function declareAccessSeries(registry: Registry, refusals: AccessRefusals): void {
  const about = named(registry, "caucus");
  counterBy(
    about("auth_failures_total", "Requests and streams without a valid credential."),
    "reason",
    () => [...refusals.failures],
  );
  counterBy(
    about("denied_total", "Requests and streams whose user lacked a right."),
    "action",
    () => [...refusals.denials],
  );
  counterBy(
    about("quota_refused_total", "Requests beyond a limit of their user, or a quota."),
    "code",
    () => [...refusals.limits],
  );
}
