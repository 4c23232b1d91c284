/**
 * N182: each reason for which etcd refuses a client becomes an option, a difference, or something that is
 * not known. While it is not known whether etcd demands certificates, the options do.
 */
import type { EtcdRights } from "@caucus/etcd";
import { type Guards, type MemberOption, SECRET_OPTION } from "../member-options.ts";

export function etcdGuards(rights: EtcdRights): Guards {
  const { hasAuth, listeners } = rights;
  const options = optionsOf(rights);
  const plain = listeners?.plain.join(", ");
  const ofTls = [
    plain &&
      options.length > 0 &&
      `The members serve only TLS. Clients of ${plain} must change to https://${rights.certificates === "none" ? "" : ", and show a certificate"}`,
    listeners === undefined &&
      hasAuth &&
      "Passwords are only taken over TLS. Clients that use http:// must change to https://",
  ];
  return {
    options,
    differences: [...present(ofTls), ...rights.differences],
    unknown: unknownOf(rights),
  };
}

function optionsOf(rights: EtcdRights): readonly MemberOption[] {
  const { anonymousRole, certificates, hasAuth, isMemberListOpen, listeners } = rights;
  const { flags = {}, hasTls = true } = listeners ?? {};
  if (!hasAuth && !hasTls) return [];
  const demands = certificates !== "none";
  const like = (flag: keyof typeof flags): string =>
    `etcd's --${flag}${flags[flag] ? ` (${flags[flag]})` : ""}`;
  return present<MemberOption>([
    SECRET_OPTION,
    hasTls && {
      flags: "--tls-cert-file SERVER.crt --tls-key-file SERVER.key",
      legend: "SERVER.crt and SERVER.key are etcd's --cert-file and --key-file on that machine.",
    },
    demands && {
      flags: "--client-ca-file CLIENT-CA.crt --client-cert-auth",
      legend: `CLIENT-CA.crt is ${like("trusted-ca-file")}, which need not be the CA of SERVER.crt.`,
    },
    demands &&
      "client-crl-file" in flags && {
        flags: "--client-crl-file REVOKED.crl",
        legend: `REVOKED.crl is ${like("client-crl-file")}.`,
      },
    demands &&
      "client-cert-allowed-hostname" in flags && {
        flags: "--client-allowed-names NAMES",
        legend: `NAMES is ${like("client-cert-allowed-hostname")}.`,
      },
    !hasAuth && {
      flags: demands ? "--etcd-certificate-role admin" : `--etcd-anonymous-role ${anonymousRole}`,
    },
    hasAuth && isMemberListOpen === true && { flags: "--etcd-open-member-list" },
  ]);
}

function unknownOf(rights: EtcdRights): readonly string[] {
  const { anonymousRole, certificates, hasAuth, isMemberListOpen, listeners } = rights;
  const { flags = {}, hasTls = true } = listeners ?? {};
  const demands = certificates !== "none";
  const withoutCertificates = hasAuth
    ? "leave out --client-ca-file and --client-cert-auth"
    : `give --etcd-anonymous-role ${anonymousRole} in place of the options from --client-ca-file on`;
  const withoutTls = hasAuth
    ? "also leave out --tls-cert-file and --tls-key-file"
    : "give --insecure in place of the options from --secret-file on";
  return present([
    certificates === "unknown" &&
      `whether etcd demands certificates${listeners ? " at its https address; import from there to find out" : ""}. The options below do. Only if it has neither --trusted-ca-file nor --client-cert-auth, ${withoutCertificates}`,
    listeners === undefined && `whether etcd has TLS. If not, ${withoutTls}`,
    demands &&
      !("client-crl-file" in flags) &&
      "whether etcd has --client-crl-file. If so, add that option, or revoked certificates work again",
    demands &&
      !("client-cert-allowed-hostname" in flags) &&
      "whether etcd has --client-cert-allowed-hostname. If so, give its names to --client-allowed-names",
    hasAuth &&
      isMemberListOpen === undefined &&
      "whether etcd lists its members to anybody, as before 3.4.42, 3.5.28 and 3.6.9. If clients rely on that, add --etcd-open-member-list",
    hasTls &&
      "whether etcd has --tls-min-version or --cipher-suites. Caucus takes TLS 1.3, and 1.2 with ECDHE and AEAD unless it has --tls-min-version 1.3",
    listeners !== undefined &&
      `whether other members of etcd${"listen-client-urls" in flags ? "" : ", or addresses that it does not advertise,"} have stricter settings`,
    "whether a firewall or proxy guards etcd. If so, it must guard --listen too, which serves the same keys",
  ]);
}

function present<Item>(items: readonly (Item | "" | false | undefined)[]): Item[] {
  return items.filter((item): item is Item => Boolean(item));
}
