import type { ClusterEventBody } from "@caucus/api";
import { type AclRights, mayReadGossiper } from "@caucus/registry/internal";
import type { EventSocket } from "./event-client.ts";

/**
 * H105: the socket of a token of Consul, which is told only of the nodes that it may read. `aclNow`
 * may ask a member, so the states that come meanwhile are skipped, except for the latest.
 */
export function restrictedSocket(
  socket: EventSocket,
  aclNow: () => Promise<AclRights | undefined>,
): EventSocket {
  let latest: string | undefined;
  let told = "";
  let sequence = 0;
  const tell = (acl: AclRights | undefined): void => {
    const { cluster, gossip } = (JSON.parse(latest ?? "") as ClusterEventBody).state;
    latest = undefined;
    const [live, dead] = [gossip?.live, gossip?.dead].map((nodes) =>
      nodes?.filter((node) => acl && mayReadGossiper(acl, node.node_id, node.gossip_addr)),
    );
    const state = JSON.stringify({ cluster, gossip: gossip && { live, dead } });
    if (state !== told) socket.send(`{"kind":"state","sequence":${++sequence},"state":${state}}`);
    told = state;
  };
  return {
    get bufferedAmount() {
      return socket.bufferedAmount;
    },
    send(text) {
      if (latest === undefined) aclNow().then(tell, () => socket.terminate());
      latest = text;
    },
    close: (code, reason) => socket.close(code, reason),
    ping: () => socket.ping(),
    terminate: () => socket.terminate(),
  };
}
