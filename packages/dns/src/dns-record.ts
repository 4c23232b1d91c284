/** Apart from records.ts, whose declarations need the types of dns-packet, which an install lacks. */
export interface DnsRecord {
  readonly type: number;
  /** All that follows the owner: type, class, time to live, length and data. */
  readonly bytes: Buffer;
  /** Its place among the others, when they don't all fit. */
  readonly rank: number;
  /** For CNAME, and for SRV of an instance at a host name: that name. */
  readonly host?: string | undefined;
  /** For SRV and NS: the address of the name with which the data ends. */
  readonly glue?:
    | { readonly name: string; readonly nameBytes: number; readonly record: DnsRecord }
    | undefined;
}
