import type { RenewedLeaseBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { type Leases, withoutStragglers } from "@caucus/node";
import { leaseId } from "@caucus/server/http";

/** The most leases that one client can be renewing at a time. */
const UNDER_WAY_MAX = 5_000;
/** N206: once the first lease of a message is renewed, the answer waits this long for the others. */
const STRAGGLER_WAIT_MS = 1_000;
const UNDECIDED = "the renewal takes longer than the others of its message; send it again";

/** Renews the leases of one client. */
export class LeaseRenewals {
  readonly #leases: Pick<Leases, "renewLease">;
  #underWay = 0;

  constructor(leases: Pick<Leases, "renewLease">) {
    this.#leases = leases;
  }

  /**
   * Resolves once the fate of each lease is known, or nobody knows it in time.
   * @throws CaucusError `invalid_argument` or `overloaded`, before anything is renewed
   */
  renew(ids: readonly string[]): Promise<readonly RenewedLeaseBody[]> {
    const leases = ids.map((id, place) => leaseId(id, `leases.${place}`));
    if (this.#underWay + leases.length > UNDER_WAY_MAX) {
      const limit = `${UNDER_WAY_MAX} leases can be renewed at a time on one connection`;
      throw CaucusError.overloaded(`${limit}; wait for the answers first`);
    }
    this.#underWay += leases.length;
    const renewals = leases.map((lease) => this.#renewOne(lease));
    return withoutStragglers(renewals, (answer, renewed) => {
      if (!renewed.ttl_ms) return undefined;
      const timer = setTimeout(answer, STRAGGLER_WAIT_MS);
      return () => clearTimeout(timer);
    }).then((answers) =>
      leases.map((lease, at) => answers[at] ?? { id: `${lease}`, ttl_ms: null, reason: UNDECIDED }),
    );
  }

  async #renewOne(lease: bigint): Promise<RenewedLeaseBody> {
    const id = lease.toString();
    try {
      const { ttlMs } = await this.#leases.renewLease(lease);
      return { id, ttl_ms: ttlMs };
    } catch (thrown) {
      const { message, reason } = CaucusError.from(thrown);
      return reason === "unknown_lease" ? { id, ttl_ms: 0 } : { id, ttl_ms: null, reason: message };
    } finally {
      this.#underWay -= 1;
    }
  }
}
