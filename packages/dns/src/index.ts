export { type DnsOptions, type DnsServer, startDnsServer } from "./dns-server.ts";
