/** The cause of an error whose response came from a proxy, or from a server that is no Caucus node. */
export class StrangerError extends Error {
  override readonly name = "StrangerError";
  readonly status: number;

  constructor(status: number) {
    super(`HTTP status ${status} from a server that is no Caucus node`);
    this.status = status;
  }

  /**
   * Whether the status proves that the request was not passed on. 302 and 303 do not: proxies also
   * send them for the error page of a request whose answer they have lost.
   */
  get hasTurnedAway(): boolean {
    const { status } = this;
    return [301, 307, 308].includes(status) || (status >= 400 && status < 500 && status !== 408);
  }

  /** Whether it is of no use to ask again within the same call. */
  get isLasting(): boolean {
    return this.status < 500 && this.status !== 408 && this.status !== 429;
  }
}

/** The stranger to whom an error goes back, if there is one. */
export function strangerOf({ cause }: Error): StrangerError | undefined {
  if (cause instanceof StrangerError) return cause;
  return cause instanceof Error && cause.name === "CaucusError" ? strangerOf(cause) : undefined;
}
