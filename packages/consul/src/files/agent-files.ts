/**
 * Reads the services and checks in the files of a Consul agent, and those of its settings that change answers.
 * V21: a mistake gives its instance a critical check, or the node if it may concern any instance.
 */
import { CaucusError } from "@caucus/base";
import { checksProblem, nodeChecksMax, registrationProblem } from "@caucus/kv";
import {
  type AttachedCheck,
  type Check,
  newCheck,
  newRegistration,
  type Registration,
} from "@caucus/registry";
import { quote } from "@caucus/server/http";
import { blocksOf, type HclBlock, type HclValue, parseHcl } from "../parse-hcl.ts";
import { differencesOfFiles, msIn, type OwnSettings, valueAt } from "./agent-settings.ts";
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
  /** Whether DNS leaves out instances with a warning. */
  readonly isOnlyPassing: boolean;
  /** How old an answer to a default read may be; 0 if the files don't say. */
  readonly staleMsMax: number;
  /** V31: where the node answers otherwise than Consul would by these files. */
  readonly differences: readonly string[];
  /** How something was read, if that costs nobody an answer. Each begins with the name of its file, like the mistakes. */
  readonly notes: readonly string[];
  readonly mistakes: readonly string[];
  /** The ids of the instances that are critical because of a mistake; empty for the node. */
  readonly critical: readonly string[];
}

/** Stands for the node where the id of an instance is expected. */
const NODE = "";
const ONLY_PASSING = "dns_config.only_passing";
const MAX_STALE = "discovery_max_stale";

type Settings = Record<string, unknown>;

/** A service or check replaces one with the same id in an earlier file. Never throws. */
export function readAgentFiles(files: readonly AgentFile[], own: OwnSettings = {}): AgentFiles {
  const directory = new AgentDirectory(own.allowsScripts === true);
  for (const file of files) directory.add(file);
  return directory.finish(own);
}

class AgentDirectory {
  readonly #services = new Map<string, Registration>();
  /** The ids that services of Connect have or may have. Their checks are ignored with them. */
  readonly #proxies = new Set<string>();
  #innerChecks: HeldCheck[] = [];
  readonly #loneChecks: HeldCheck[] = [];
  readonly #settings: Settings = Object.create(null);
  readonly #differences: string[] = [];
  readonly #notes: string[] = [];
  readonly #mistakes: { readonly holder: string | undefined; readonly text: string }[] = [];
  readonly #allowsScripts: boolean;

  constructor(allowsScripts: boolean) {
    this.#allowsScripts = allowsScripts;
  }

  add({ name: file, read }: AgentFile): void {
    this.#attempt(file, NODE, ({ harmlessMistake }) => {
      const top = parseHcl(read());
      for (const [name, value] of top.items) {
        if (AGENT_SETTINGS.has(name.toLowerCase())) {
          const added: Settings = Object.create(null);
          for (const settings of [added, this.#settings]) merge(settings, name, value);
          for (const problem of problemsIn(added)) harmlessMistake(problem);
        } else if (!/^(service|check)s?$/i.test(name)) this.#addUnknown(file, name, value);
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

  finish(own: OwnSettings): AgentFiles {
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
      // A value with a mistake has the safer meaning.
      isOnlyPassing: (valueAt(this.#settings, ONLY_PASSING) ?? false) !== false,
      staleMsMax: msIn(valueAt(this.#settings, MAX_STALE)) || 0,
      differences: [
        ...differencesOfFiles(this.#settings, own).map(
          ({ here, setting }) => `${quote(setting)} has no effect: ${here}`,
        ),
        ...this.#differences,
      ],
      notes: this.#notes,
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
        report.note(`the service ${quote(holder)} replaces an earlier one with its id`);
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
    const note = ({ file }: HeldCheck, text: string): void =>
      void this.#notes.push(`${file}: ${text}`);
    const wanted = [...this.#innerChecks, ...this.#loneChecks].filter((each) => {
      const { check, holder } = each;
      const isOfProxy = this.#isForeign(holder) && this.#proxies.has(holder);
      if (isOfProxy) note(each, `the check ${quote(check.id)} is ignored, like its service`);
      return !isOfProxy;
    });
    const held = new Map<string, HeldCheck[]>();
    const mistake = ({ file, holder }: HeldCheck, text: string): void =>
      this.#note(file, holder, text);
    for (const each of withUniqueIds(wanted, { note, mistake })) {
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
        allowsScripts: this.#allowsScripts,
        note: (text) => void this.#notes.push(`${file}: ${text}`),
        differs: (text) => void this.#differences.push(`${file}: ${text}`),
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

/** As in Consul, blocks of one name are merged, lists are joined, and of other values the last counts. */
function merge(settings: Settings, given: string, value: HclValue, isInMap = false): void {
  const name = isInMap ? given : given.toLowerCase();
  const [blocks = [], earlier] = [blocksOf(value), settings[name]];
  if (blocks.length > 0) {
    const isBlock = typeof earlier === "object" && earlier !== null && !Array.isArray(earlier);
    const inner: Settings = isBlock ? earlier : Object.create(null);
    settings[name] = inner;
    for (const [key, each] of blocks.flatMap(({ items }) => items))
      merge(inner, key, each, name === "node_meta");
  } else if (Array.isArray(value) && typeof earlier === "object") {
    if (Array.isArray(earlier)) settings[name] = [...earlier, ...value];
  } else if (value !== null) settings[name] = value;
}

/** A slip in a setting that the node follows must not pass for the wish to do without it. */
function problemsIn(settings: Settings): string[] {
  const [onlyPassing = false, maxStale = 0] = [ONLY_PASSING, MAX_STALE].map((path) =>
    valueAt(settings, path),
  );
  return [
    ...Object.keys(Object(settings["dns_config"]))
      .filter((name) => !DNS_SETTINGS.has(name))
      .map((name) => `${quote(name)} is no setting of dns_config`),
    ...(typeof onlyPassing === "boolean" ? [] : [`${ONLY_PASSING} must be true or false`]),
    ...(msIn(maxStale) >= 0 ? [] : [`${MAX_STALE} must be a duration with a unit, such as 10s`]),
  ];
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

const DNS_SETTINGS: ReadonlySet<string> = new Set(
  `a_record_limit allow_stale cache_max_age disable_compression enable_additional_node_meta_txt
  enable_truncate max_stale node_ttl only_passing prefer_namespace recursor_strategy
  recursor_timeout service_ttl soa udp_answer_limit use_cache`.split(/\s+/),
);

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
