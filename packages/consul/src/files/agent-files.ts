/**
 * Reads the services and checks in the files of a Consul agent. Its other settings are ignored, and named.
 * V21: a mistake gives its instance a critical check, or the node if it may concern any instance.
 */
import { CaucusError } from "@caucus/base";
import {
  type Check,
  newCheck,
  newRegistration,
  type Registration,
  registrationProblem,
} from "@caucus/registry";
import { type AttachedCheck, checksProblem, nodeChecksMax } from "@caucus/registry/internal";
import { quote } from "@caucus/server/internal/http";
import { blocksOf, type HclBlock, type HclValue, parseHcl } from "../parse-hcl.ts";
import { type HeldCheck, withUniqueIds } from "./check-ids.ts";
import {
  definitionsAt,
  type FileReport,
  isLikeCheck,
  loneCheckIn,
  serviceIn,
  textAt,
} from "./file-definitions.ts";

export interface AgentFile {
  readonly name: string;
  /** Returns the text. What it throws counts as a mistake in the file. */
  read(): string;
}

export interface AgentFiles {
  readonly services: readonly Registration[];
  /** Of the node. */
  readonly checks: readonly Check[];
  /** Of instances that no file has. */
  readonly attachedChecks: readonly AttachedCheck[];
  /** Each begins with the name of its file, like the mistakes. */
  readonly warnings: readonly string[];
  readonly mistakes: readonly string[];
  /** The ids of the instances that are critical because of a mistake; empty for the node. */
  readonly critical: readonly string[];
}

/** Stands for the node where the id of an instance is expected. */
const NODE = "";

/** A service or check replaces one with the same id in an earlier file. Never throws. */
export function readAgentFiles(files: readonly AgentFile[]): AgentFiles {
  const directory = new AgentDirectory();
  for (const file of files) directory.add(file);
  return directory.finish();
}

class AgentDirectory {
  readonly #services = new Map<string, Registration>();
  /** The ids that services of Connect have or may have. Their checks are ignored with them. */
  readonly #proxies = new Set<string>();
  #innerChecks: HeldCheck[] = [];
  readonly #loneChecks: HeldCheck[] = [];
  readonly #warnings: string[] = [];
  readonly #mistakes: { readonly holder: string | undefined; readonly text: string }[] = [];

  add({ name: file, read }: AgentFile): void {
    this.#attempt(file, NODE, ({ warn }) => {
      const top = parseHcl(read());
      for (const [name, value] of top.items) {
        if (AGENT_SETTINGS.has(name.toLowerCase())) warn(`${quote(name)} is ignored`);
        else if (!/^(service|check)s?$/i.test(name)) this.#addUnknown(file, name, value);
      }
      for (const block of definitionsAt(top, "service")) this.#addService(file, block);
      for (const block of definitionsAt(top, "check")) {
        const holder = textAt(block, "service_id");
        this.#attempt(file, holder, (report) =>
          this.#loneChecks.push({ file, holder, check: loneCheckIn(block, report) }),
        );
      }
    });
  }

  finish(): AgentFiles {
    const held = this.#checksByHolder();
    const checksOf = (holder: string): Check[] =>
      (held.get(holder) ?? []).map(({ check }) => check);
    for (const [holder, all] of held) {
      const problem = this.#problemOf(holder, checksOf(holder));
      if (problem !== undefined) this.#note(all.at(-1)?.file ?? "", holder, problem);
    }
    const critical = new Set(this.#mistakes.flatMap(({ holder }) => holder ?? []));
    const marked = (holder: string): Check[] => {
      if (!critical.has(holder)) return checksOf(holder);
      const all = [mistakeCheckOf(holder), ...checksOf(holder)];
      return this.#problemOf(holder, all) === undefined ? all : all.slice(0, 1);
    };
    const services = [...this.#services.values()].map((given) => {
      const whole = { ...given, checks: marked(given.id) };
      const { checks, id, service } = whole;
      return registrationProblem(whole) === undefined
        ? whole
        : newRegistration({ id, service, checks });
    });
    const attachedChecks = [...new Set([...held.keys(), ...critical])]
      .filter((holder) => this.#isForeign(holder))
      .flatMap((instance) => marked(instance).map((check) => ({ instance, check })));
    const mistakes = this.#mistakes.map(({ text }) => text);
    return {
      services,
      checks: marked(NODE),
      attachedChecks,
      warnings: this.#warnings,
      mistakes,
      critical: [...critical],
    };
  }

  /** Returns the id of the instance, or `NODE` if it has no valid one. If no more can be read, it has only that and its name. */
  #addService(file: string, block: HclBlock): string {
    const bare = newRegistration({ service: textAt(block, "name"), id: textAt(block, "id") });
    const holder = registrationProblem(bare) === undefined ? bare.id : NODE;
    const isRead = this.#attempt(file, holder, (report) => {
      const service = serviceIn(block, report);
      this.#proxies.add(service === undefined ? holder : `${holder}-sidecar-proxy`);
      if (service === undefined) return;
      if (this.#services.has(holder)) {
        report.warn(`the service ${quote(holder)} replaces an earlier one with its id`);
        this.#innerChecks = this.#innerChecks.map((each) =>
          each.holder === holder ? { ...each, isSuperseded: true } : each,
        );
      }
      this.#services.set(holder, service);
      for (const check of service.checks) this.#innerChecks.push({ file, holder, check });
    });
    if (!isRead && holder !== NODE) this.#services.set(holder, bare);
    return holder;
  }

  /** A setting that looks like neither a service nor a check, as one of a newer Consul, makes nothing critical. */
  #addUnknown(file: string, name: string, value: HclValue): void {
    const holders = (blocksOf(value) ?? []).flatMap((block) => {
      if (isLikeCheck(block)) return textAt(block, "service_id");
      return textAt(block, "name") === "" ? [] : this.#addService(file, block);
    });
    for (const holder of holders.length > 0 ? holders : [undefined])
      this.#note(file, holder, `${quote(name)} is no setting of Consul`);
  }

  #checksByHolder(): Map<string, HeldCheck[]> {
    const warn = ({ file }: HeldCheck, text: string): void =>
      void this.#warnings.push(`${file}: ${text}`);
    const wanted = [...this.#innerChecks, ...this.#loneChecks].filter((each) => {
      const { check, holder } = each;
      if (!this.#isForeign(holder)) return true;
      const isOfProxy = this.#proxies.has(holder);
      const fate = isOfProxy
        ? "is ignored, like its service"
        : `has the service_id ${quote(holder)}, which no file has, so it runs only while somebody else has registered that instance`;
      warn(each, `the check ${quote(check.id)} ${fate}`);
      return !isOfProxy;
    });
    const held = new Map<string, HeldCheck[]>();
    const mistake = ({ file, holder }: HeldCheck, text: string): void =>
      this.#note(file, holder, text);
    for (const each of withUniqueIds(wanted, { warn, mistake })) {
      if (!held.has(each.holder)) held.set(each.holder, []);
      held.get(each.holder)?.push(each);
    }
    return held;
  }

  #isForeign(holder: string): boolean {
    return holder !== NODE && !this.#services.has(holder);
  }

  #problemOf(holder: string, checks: readonly Check[]): string | undefined {
    const service = this.#services.get(holder);
    return service === undefined
      ? checksProblem(checks, holder === NODE ? nodeChecksMax() : undefined)
      : registrationProblem({ ...service, checks });
  }

  /** Notes what `read` throws as a mistake, and then returns false. */
  #attempt(file: string, holder: string, read: (report: FileReport) => unknown): boolean {
    try {
      read({
        warn: (text) => void this.#warnings.push(`${file}: ${text}`),
        mistake: (text) => this.#note(file, holder, text),
        harmlessMistake: (text) => this.#note(file, undefined, text),
      });
      return true;
    } catch (thrown) {
      this.#note(file, holder, CaucusError.from(thrown).message);
      return false;
    }
  }

  #note(file: string, holder: string | undefined, what: string): void {
    this.#mistakes.push({
      holder,
      text: `${file}: ${holder ? `the service ${quote(holder)}: ` : ""}${what}`,
    });
  }
}

/** The output leaves out the mistake, which may quote a password in a URL to all who can discover. */
function mistakeCheckOf(holder: string): Check {
  return newCheck({
    id: holder === NODE ? "_file_mistake" : `_file_mistake:${holder}`,
    name: "Mistake in a service file",
    type: "manual",
    output:
      "A file in --consul-config-dir has a mistake. The node's log names it; correct it, and reload",
  });
}

/** The names at the top of an agent's file that Consul knows, or knew since 1.7, besides services and checks. */
const AGENT_SETTINGS: ReadonlySet<string> = new Set(
  `acl acl_agent_master_token acl_agent_token acl_datacenter acl_default_policy acl_down_policy
  acl_enable_key_list_policy acl_enforce_version_8 acl_master_token acl_replication_token
  acl_token acl_ttl addresses advertise_addr advertise_addr_ipv4 advertise_addr_ipv6
  advertise_addr_wan advertise_addr_wan_ipv4 advertise_addr_wan_ipv6 advertise_reconnect_timeout
  ae_interval alt_domain audit auto_config auto_encrypt auto_reload_config autopilot bind_addr
  bootstrap bootstrap_expect ca_file ca_path cache cert_file check_deregister_interval_min
  check_output_max_size check_reap_interval check_update_interval client_addr cloud config_entries
  connect consul data_dir datacenter default_intention_policy default_query_time
  disable_anonymous_signature disable_coordinates disable_host_node_id
  disable_http_unprintable_char_filter disable_keyring_file disable_kv_key_validation
  disable_remote_exec disable_update_check discard_check_output discovery_max_stale dns_config
  domain enable_acl_replication enable_agent_tls_for_checks enable_central_service_config
  enable_debug enable_local_script_checks enable_script_checks enable_syslog encrypt
  encrypt_verify_incoming encrypt_verify_outgoing experiments gossip_lan gossip_wan http_config
  key_file leave_on_terminate license_path limits locality log_file log_json log_level
  log_rotate_bytes log_rotate_duration log_rotate_max_files max_query_time node_id node_meta
  node_name non_voting_server partition peering performance pid_file ports primary_datacenter
  primary_gateways primary_gateways_interval protocol raft_boltdb raft_logstore
  raft_prevote_disabled raft_protocol raft_snapshot_interval raft_snapshot_threshold
  raft_trailing_logs read_replica reconnect_timeout reconnect_timeout_wan recursors
  rejoin_after_leave reporting retry_interval retry_interval_wan retry_join retry_join_wan
  retry_max retry_max_wan rpc segment segment_limit segments serf_lan serf_lan_allowed_cidrs
  serf_wan serf_wan_allowed_cidrs server server_name server_rejoin_age_max session_ttl_min
  skip_leave_on_interrupt snapshot_agent start_join start_join_wan syslog_facility
  tagged_addresses telemetry tls tls_cipher_suites tls_min_version tls_prefer_server_cipher_suites
  translate_wan_addrs ui ui_config ui_content_path ui_dir unix_sockets use_streaming_backend
  verify_incoming verify_incoming_https verify_incoming_rpc verify_outgoing verify_server_hostname
  watches xds`.split(/\s+/),
);
