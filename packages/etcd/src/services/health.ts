/** What monitors ask: the health service of gRPC, and alarms. */
import { answerStream, type Method, unary } from "../calls/method.ts";
import { Status } from "../calls/status.ts";
import { Health, HealthCheckResponse_ServingStatus } from "../generated/health_pb.ts";
import type { ServiceParts } from "./service-parts.ts";

const { NOT_SERVING, SERVICE_UNKNOWN, SERVING } = HealthCheckResponse_ServingStatus;

export function healthMethods({ member }: ServiceParts): Method[] {
  const options = { paths: [], access: "public" } as const;
  const now = (): HealthCheckResponse_ServingStatus => (member.isCutOff ? NOT_SERVING : SERVING);
  return [
    unary(Health.method.check, { ...options, kind: "probe" }, async ({ service }) => {
      if (service !== "") throw new Status("notFound", "unknown service");
      return { status: now() };
    }),
    answerStream(
      Health.method.watch,
      { ...options, kind: "stream" },
      async function* ({ service }, { context }) {
        let wake = (): void => {};
        const forget = member.onChange(() => wake());
        context.onClose(() => forget() && wake());
        for (let told: number | undefined; context.isOpen; ) {
          const status = service === "" ? now() : SERVICE_UNKNOWN;
          if (status !== told) yield { status };
          else {
            await new Promise<void>((resolve) => {
              wake = resolve;
            });
          }
          told = status;
        }
      },
    ),
  ];
}

/** The alarms of this member. They follow from its state, and end with their cause. */
export function alarmsOf({ server }: ServiceParts): ("NOSPACE" | "CORRUPT")[] {
  const { disk, isDataSuspect, isRefusingPuts } = server.config.metrics?.counts() ?? {};
  const isFull = isRefusingPuts === true || disk?.state === "full" || disk?.state === "exhausted";
  return [...(isFull ? ["NOSPACE" as const] : []), ...(isDataSuspect ? ["CORRUPT" as const] : [])];
}
