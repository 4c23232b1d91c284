import type { Server } from "@caucus/server";
import type { MemberView } from "../calls/member-view.ts";
import type { EtcdConfig } from "../options.ts";

/** What all services of a node share. Keys and leases are only in the caller of each call. */
export interface ServiceParts {
  readonly server: Server;
  readonly member: MemberView;
  readonly config: EtcdConfig;
}
