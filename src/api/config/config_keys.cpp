#include "config/config_keys.hpp"

#include <algorithm>
#include <array>

#include <p2p/detail/nearest.hpp>

#include "config/config_rows.hpp"
#include "config/config_values.hpp"
#include "config/dial_out.hpp"
#include "model/method_path.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using rows::boolean, rows::duration, rows::integer, rows::list, rows::size, rows::text, rows::word;

constexpr std::int64_t KiB = 1024, MiB = 1024 * KiB, GiB = 1024 * MiB;

#define AT(field) [](auto& config) -> auto& { return config.field; }

std::optional<Log::Format> format_of(std::string_view name) {
  if (name == "text") return Log::Format::text;
  if (name == "json") return Log::Format::json;
  return std::nullopt;
}
std::string_view format_name(Log::Format format) { return format == Log::Format::json ? "json" : "text"; }

std::optional<LogLevel> level_of(std::string_view name) {
  const auto level = name == "warning" ? LogLevel::warn : parse_log_level(name);  // as other programs call it
  return level == LogLevel::off ? std::nullopt : level;
}
std::string_view level_name(LogLevel level) {
  constexpr std::array<std::string_view, 6> names{"trace", "debug", "info", "warn", "error", "off"};
  return names[static_cast<std::size_t>(level)];
}

std::optional<std::string> kill_of(std::string_view name) {
  if (name == "own" || name == "any" || name == "none") return std::string(name);
  return std::nullopt;
}
std::string_view kill_name(const std::string& name) { return name; }

std::optional<bool> summaries_of(std::string_view name) {
  if (name == "each" || name == "summary") return name == "summary";
  return std::nullopt;
}
std::string_view summaries_name(bool is_summary) { return is_summary ? "summary" : "each"; }

bool equal(const std::optional<Secret>& a, const std::optional<Secret>& b) {
  if (!a || !b) return a.has_value() == b.has_value();
  return equal_in_constant_time(a->reveal(), b->reveal());
}

/// The key holds the path of a file; what is shown is the secret itself, masked, which may also come from
/// JWT_SECRET_KEY.
constexpr ConfigKey secret_file() {
  ConfigKey key = text<AT(secret_file)>("auth.secret_file", &is_named_path, "a path");
  key.get = [](const Config& config) {
    return config.jwt_secret ? Value(masked(*config.jwt_secret)) : Value();
  };
  key.is_equal = [](const Config& a, const Config& b) {
    return equal(a.jwt_secret, b.jwt_secret) && equal(a.jwt_previous, b.jwt_previous);
  };
  key.secret = true;
  return key;
}

constexpr ConfigKey redis_url() {
  ConfigKey key = text<AT(cache.redis_url)>(
      "cache.redis_url", &is_redis_url,
      "redis://[user:password@]host[:port][/db], rediss://..., unix:///path, or empty");
  key.get = [](const Config& config) { return Value(without_password(config.cache.redis_url)); };
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    Result<void> read = text<AT(cache.redis_url)>({}, {}, {}).read(self, config, value);
    if (read || !value.is_string()) return read;
    return fail(Errc::invalid_params, read.error().message() + ": " + redis_url_mistake(value.as_string()));
  };
  key.secret = true;
  return key;
}

constexpr ConfigKey join_proxy() {
  ConfigKey key =
      text<AT(dial_out.proxy)>("join.proxy", &is_proxy_setting, "http://[user:password@]host:port, or none");
  key.get = [](const Config& config) {
    const Result<HttpProxy> proxy = HttpProxy::parse(config.dial_out.proxy);
    return !proxy ? Value() : Value(proxy->credentials.empty() ? config.dial_out.proxy : proxy->text());
  };
  key.secret = true;
  return key;
}

constexpr ConfigKey tags() {
  ConfigKey key = rows::field<AT(tags)>("node.tags", ConfigKind::table);
  key.expected = "a table of at most 16 strings, up to 512 bytes including the node's built-in tags";
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (!value.is_object()) return rows::refuse(self);
    std::map<std::string, std::string> tags;
    for (const auto& [name, item] : value.as_object()) {
      if (!item.is_string()) return rows::refuse(self);
      tags[name] = item.as_string();
    }
    if (auto fit = check_tags(tags); !fit) return fit;
    config.tags = std::move(tags);
    return {};
  };
  key.get = [](const Config& config) {
    Value all = Value::object();
    for (const auto& [name, value] : config.tags) all.set(name, value);
    return all;
  };
  return key;
}

constexpr ConfigKey at_least_one(ConfigKey key) {
  key.min = 1;
  return key;
}
constexpr ConfigKey reloadable(ConfigKey key) {
  key.reload = true;
  return key;
}
constexpr ConfigKey with_legacy_env(std::string_view name, ConfigKey key) {
  key.legacy_env = name;
  return key;
}
/// Adds the effect of changing the key, and a description of the default if it is not a fixed value.
constexpr ConfigKey or_zero(ConfigKey key) {
  key.zero_is_off = true;
  return key;
}

constexpr ConfigKey with_effect(ConfigKey key, std::string_view effect, std::string_view default_text = {}) {
  key.effect = effect;
  key.default_text = default_text;
  return key;
}

// In the order in which they are shown. The effect is one line for someone who wants to change the setting.
constexpr std::array keys = std::to_array<ConfigKey>({
    with_effect(
        text<AT(node_id)>("node.id", &is_node_id,
                          "1 to 63 characters (a-z, 0-9, '.', '_', '-') beginning with a letter or digit "
                          "(the names auto, local, all, coordinator, worker and client are reserved)"),
        "the node's unique name; if you change it, the cluster sees a new node", "<role>-<port>"),
    with_effect(integer<AT(port)>("node.port", 0, 65535),
                "the port to listen on, which the firewall must allow; 0 uses any free port",
                "8001; for a worker, the first free port from 8001 (in local mode, 8002) to 8101"),
    with_effect(text<AT(address)>("node.address", &is_ip_address, "an IP address"),
                "the address to listen on; a non-loopback address lets other machines connect over TLS; each "
                "machine needs a certificate, and each user must log in"),
    with_effect(text<AT(advertise)>("node.advertise", &is_advertised, "HOST or HOST:PORT"),
                "the address that other nodes use to connect to this one",
                "node.address; if that is 0.0.0.0, the local address from which the coordinator is reached"),
    reloadable(with_effect(
        tags(), "tags by which commands can select this node with --tag; they are sent to every node")),
    with_effect(integer<AT(threads)>("node.threads", 1, 64),
                "the number of threads that handle calls; more threads increase the throughput of methods "
                "that are declared threadsafe, but can slow other calls by 30 to 75 microseconds"),
    reloadable(with_effect(duration<AT(drain_timeout)>("node.drain_timeout", 0s, 10min),
                           "how long a stopping node waits for running calls before it cancels them")),
    with_legacy_env("P2P_STATE_DIR",
                    with_effect(text<AT(state_dir)>("node.state_dir", &is_named_path, "a path"),
                                "the directory that holds the node's id and keys (mode 0700); a new "
                                "directory means a new id and new keys",
                                "$XDG_STATE_HOME/p2p_admin, or ~/.local/state/p2p_admin")),

    with_effect(at_least_one(list<AT(coordinators)>("join.coordinators", &is_node_address, "HOST:PORT")),
                "the addresses of the coordinators that a worker joins; one address is enough, and the "
                "others are fallbacks; ignored by coordinators"),
    with_effect(
        duration<AT(join_timeout)>("join.timeout", 0s, 24h),
        "the worker exits with status 3 if no coordinator responds within this time; 0 means no limit"),
    with_effect(
        list<AT(dial_out.hubs)>("join.hubs", &is_hub_address, "HOST:PORT"),
        "the addresses of hubs, for a worker that accepts no connections; it then dials out and ignores "
        "join.coordinators; one address is enough, since it learns the others"),
    with_effect(join_proxy(), "the HTTP proxy through which a worker reaches its hubs",
                "HTTPS_PROXY, with the exceptions in NO_PROXY"),
    with_effect(boolean<AT(dial_out.is_roaming)>("join.roaming"),
                "for a worker that dials out: it is often away, as a laptop is, so its absence is no problem "
                "and fails no rollout"),
    with_effect(
        text<AT(dial_out.site)>("join.site", &is_site_name, "up to 63 characters (a-z, 0-9, '.', '_', '-')"),
        "for a worker that dials out: machines of the same site connect to each other directly, also while "
        "no hub is reachable",
        "none"),

    with_effect(duration<AT(gossip.interval)>("gossip.interval", 5s, 300s),
                "time between exchanges of the full cluster state with another node; a shorter time recovers "
                "sooner from a network partition but causes more traffic"),
    with_effect(duration<AT(gossip.failure_timeout)>("gossip.failure_timeout", 32s, 600s),
                "the longest time until all nodes consider a node dead after it stops responding, unless "
                "they are short of CPU time; a shorter "
                "time causes false alarms on busy machines"),
    with_effect(duration<AT(gossip.probe_interval)>("gossip.probe_interval", 100ms, 25s),
                "time between the probes that check whether another node is alive; a shorter interval "
                "detects failures sooner but sends more packets; must be the same on all nodes"),
    with_effect(duration<AT(gossip.probe_timeout)>("gossip.probe_timeout", 20ms, 20s),
                "how long a node waits for another node to answer a probe; must be longer than the slowest "
                "round trip and shorter than gossip.probe_interval"),
    with_effect(duration<AT(gossip.spread_interval)>("gossip.spread_interval", 20ms, 2s),
                "time between the gossip messages that pass changes to other nodes; a shorter interval "
                "spreads changes faster but sends more packets"),
    with_effect(integer<AT(gossip.spread_nodes)>("gossip.spread_nodes", 1, 16),
                "how many other nodes each round of gossip messages is sent to; a higher number spreads "
                "changes faster but sends more packets"),
    with_effect(duration<AT(gossip.reap_after)>("gossip.reap_after", 1min, 30 * 24h),
                "how long a dead node stays listed and other nodes keep trying to reach it"),

    with_legacy_env("SERVICES_DIR",
                    with_effect(text<AT(services_dir)>("services.dir", &is_named_path, "a path"),
                                "the folder from which services are loaded; must be owned by the node's user "
                                "or root, and must not be writable by others")),
    with_effect(boolean<AT(watch)>("services.watch"),
                "watch the services folder for changes; if false, changes are detected only by the next "
                "periodic scan (services.scan_interval)"),
    with_effect(duration<AT(scan_interval)>("services.scan_interval", 1s, 1h),
                "time between scans of the services folder, which detect changes that services.watch missed; "
                "a shorter interval reads the folder more often"),
    reloadable(with_effect(
        duration<AT(health_interval)>("services.health_interval", 0s, 24h),
        "time between health checks of a service whose service.toml sets no health.interval; with 0s, "
        "such services are checked only during rollouts")),
    with_effect(boolean<AT(require_account)>("services.require_account"),
                "refuse services that ask for the node's account with `isolation`"),
    with_effect(boolean<AT(allow_shared_account)>("services.allow_shared_account"),
                "on a node outside the package's unit that has no launcher, run services that ask for their "
                "own account under the node's, "
                "where they can read its keys"),
    with_effect(text<AT(compiler)>("services.compiler", &is_named_path, "a program"),
                "the compiler for C++ services; must be compatible with the compiler that built p2p_admin, "
                "or services fail to load"),
    with_effect(
        duration<AT(compile_timeout)>("services.compile_timeout", 1s, 1h),
        "time limit for compiling a service; a compiler that hangs delays other services for this long"),
    with_effect(integer<AT(compile_jobs)>("services.compile_jobs", 0, 64),
                "how many services are compiled at once; 0 means as many as idle cores and memory allow"),

    with_effect(secret_file(),
                "file with the secret that signs access tokens (HS256), at least 32 bytes long; anyone who "
                "knows the secret can create admin tokens",
                "none; Ed25519 keys from the state directory are used"),
    with_effect(
        duration<AT(token_ttl)>("auth.token_ttl", 1s, 24h),
        "lifetime of access tokens (if unset, 1h in network mode); a stolen token can be used for this long"),
    with_effect(boolean<AT(local_trust)>("auth.local_trust"),
                "if true, root and the node's user get an access token on the node's machine without "
                "credentials; if false, they must present a token that was issued earlier"),

    reloadable(with_effect(text<AT(tls_cert)>("tls.cert", &is_optional_path, "a path"),
                           "PEM file with a certificate that browsers trust, followed by its issuers; "
                           "network mode only; reloaded when it changes",
                           "none; browsers get a certificate from the cluster's own CA")),
    reloadable(with_effect(text<AT(tls_key)>("tls.key", &is_optional_path, "a path"),
                           "PEM file with the private key for tls.cert, without a password", "none")),

    with_legacy_env(
        "REDIS_URL",
        with_effect(redis_url(),
                    "the Redis server that keeps cached results across restarts and shares them between "
                    "nodes; calls do not wait if Redis is down; if empty, Redis is not used")),
    with_effect(text<AT(cache.redis_ca)>("cache.redis_ca", &is_optional_path, "a path"),
                "PEM file with the CA certificates for a rediss:// server",
                "the CA certificates that this machine trusts"),
    with_effect(duration<AT(cache.redis_timeout)>("cache.redis_timeout", 1ms, 10s),
                "how long a call waits for Redis before it continues without it; when Redis hangs, the first "
                "calls are delayed by this time, so keep it below the timeouts of your methods"),
    with_effect(size<AT(cache.memory.bytes)>("cache.memory", 0, 1024 * GiB),
                "maximum memory for cached method results; 0 turns the cache off"),
    with_effect(size<AT(cache.memory.entry)>("cache.max_entry", KiB, 16 * MiB),
                "the size of the largest result that is cached; larger results are not cached, because each "
                "would evict many small ones"),

    reloadable(
        with_effect(size<AT(http.body)>("http.max_body", KiB, 16 * MiB),
                    "maximum size of an HTTP request body; limits the memory that one request can use")),
    reloadable(with_effect(integer<AT(http.connections)>("http.max_connections", 1, 1'000'000),
                           "maximum number of open HTTP connections, each of which needs a file descriptor; "
                           "further connections get status 503")),
    reloadable(with_effect(
        integer<AT(http.connections_per_ip)>("http.per_ip", 1, 1'000'000),
        "maximum number of open HTTP connections per client address; loopback clients have no limit")),
    reloadable(with_effect(
        integer<AT(rate_per_user)>("http.rate_per_user", 0, 1'000'000),
        "maximum number of requests per second for each user who connects from another machine, with "
        "bursts of twice as many; further requests get status 429; 0 means no limit")),
    reloadable(
        with_effect(duration<AT(http.header_timeout)>("http.header_timeout", 1s, 10min),
                    "time limit for a client to send the headers of a request; a longer limit helps clients "
                    "on slow networks, but also lets attackers hold connections open for longer")),
    reloadable(with_effect(duration<AT(http.idle_timeout)>("http.idle_timeout", 1s, 1h),
                           "how long an idle connection stays open and uses a file descriptor")),

    with_effect(list<AT(allowed_origins)>("http.allowed_origins", &is_origin,
                                          "origins such as https://admin.example"),
                "the origins whose web pages may call the HTTP API with an access token (CORS)"),
    with_effect(text<AT(ui_dir)>("ui.dir", &is_optional_path, "a path"),
                "the folder from which the dashboard at /ui/ is served; only needed to develop the dashboard",
                "the built-in files"),
    reloadable(with_effect(
        text<AT(ui_url)>("ui.url", &is_dashboard_url, "an address such as https://admin.example"),
        "where people open the dashboard, for the links in notifications; set it behind a reverse proxy",
        "the sending coordinator, under a name from its tls.cert if it has one")),

    reloadable(
        with_effect(boolean<AT(endpoints.write)>("endpoints.write"),
                    "keep files with the addresses of programs for nginx, Traefik, HAProxy and Prometheus")),
    with_effect(text<AT(endpoints.dir)>("endpoints.dir", &is_optional_path, "a path"),
                "the folder of the files with the addresses of programs, which all users can read",
                "the state directory's path with -endpoints appended"),
    reloadable(
        with_effect(list<AT(endpoints.expect)>("endpoints.expect", &is_service_name, "names of services"),
                    "programs that get an empty upstream before they are deployed, so that nginx can start")),

    reloadable(with_effect(duration<AT(call_timeout)>("call.timeout", 1ms, 10min),
                           "time limit for calls of methods that do not declare a timeout of their own")),
    reloadable(with_effect(integer<AT(max_in_flight)>("call.max_in_flight", 1, 1'000'000),
                           "maximum number of concurrent calls on this node; further calls get status 503")),
    reloadable(with_effect(
        integer<AT(json.depth)>("call.json_depth", 8, 1'000),
        "maximum nesting depth of JSON documents; a higher limit lets malicious documents use more stack")),
    reloadable(with_effect(integer<AT(json.values)>("call.json_members", 100, 100'000'000),
                           "maximum number of values in a JSON document; each takes at least 16 bytes of "
                           "memory, so a higher limit lets malicious documents use more")),

    reloadable(
        with_effect(word<AT(log_level), &level_of, &level_name>("log.level", "trace|debug|info|warn|error"),
                    "the lowest level that is logged; the level debug adds a line for each call")),
    with_effect(word<AT(log_format), &format_of, &format_name>("log.format", "text|json"),
                "the format of the log; json writes one JSON object per line"),
    reloadable(with_effect(text<AT(log_file)>("log.file", &is_optional_path, "a path"),
                           "the file that the log is written to; it is reopened on SIGHUP, for logrotate; if "
                           "the disk is full, lines are lost",
                           "stderr")),
    with_effect(integer<AT(log_ring)>("log.ring", 0, 1'000'000),
                "how many recent log lines are kept in memory for GET /logs; each uses about 200 bytes"),

    with_effect(boolean<AT(metrics)>("metrics.enabled"), "if false, GET /metrics returns 404"),

    reloadable(with_effect(duration<AT(system.sample_interval)>("system.sample_interval", 250ms, 60s),
                           "time between measurements of the machine's metrics; a shorter interval gives "
                           "more detail but uses more CPU time")),
    reloadable(with_effect(boolean<AT(system.execute)>("system.execute"),
                           "if false, the methods system.execute_command and system.execute_simple_test are "
                           "removed; this does not disable `p2p_admin run`")),
    reloadable(with_effect(duration<AT(system.execute_timeout_max)>("system.execute_timeout_max", 1s, 590s),
                           "the longest timeout that a caller of system.execute_command may request; only 8 "
                           "of its commands can run at once, so long ones can keep others from running")),
    reloadable(with_effect(size<AT(system.output_max)>("system.output_max", KiB, 16 * MiB),
                           "how much of a command's stdout, and of its stderr, methods such as "
                           "system.execute_command keep in memory; further output is counted and dropped")),
    reloadable(with_effect(
        list<AT(system.services_allow)>("system.services_allow", &is_unit_glob, "unit names or globs"),
        "the systemd units that `p2p_admin unit` and the method system.service_action may start and stop; if "
        "empty, no unit can be changed, but the status of any unit can still be queried")),
    reloadable(with_effect(
        word<AT(system.processes_kill), &kill_of, &kill_name>("system.processes_kill", "own|any|none"),
        "which processes the method system.terminate_process may terminate (own: only those of the node's "
        "user)")),

    with_effect(or_zero(duration<AT(facts.interval)>("facts.interval", 1s, 5min)),
                "time between checks for changed facts; a shorter interval uses more CPU time; 0 means that "
                "this node collects no facts"),
    with_effect(text<AT(facts.dir)>("facts.dir", &is_named_path, "a path"),
                "the folder with JSON files that become the facts local.*; must be owned by the node's user "
                "or root, and must not be writable by others"),
    with_effect(integer<AT(facts.disk_full_percent)>("facts.disk_full_percent", 0, 100),
                "a disk that is at least this full is a problem in `p2p_admin status`; 0 means never"),

    reloadable(with_effect(
        list<AT(forward_allow)>("forward.allow", &is_host_port_glob, "HOST:PORT, where * matches any text"),
        "the addresses that `p2p_admin forward` may reach through this node, besides the node's loopback "
        "addresses")),

    with_effect(text<AT(audit_file)>("audit.file", &is_optional_path, "a path"),
                "the audit log; each call of a method that requires the admin role waits until its record "
                "has been written to this file",
                "nodes/PORT/audit.jsonl in the state directory, where PORT is the node's port"),
    reloadable(
        with_effect(or_zero(duration<AT(audit_max_age)>("audit.max_age", 24h, 3660 * 24h)),
                    "audit log files whose newest record is older than this are deleted; 0 keeps all files")),
    reloadable(
        with_effect(or_zero(size<AT(audit_max_size)>("audit.max_size", 512 * KiB, 1024 * GiB)),
                    "when the audit log exceeds this size, its oldest files are deleted; 0 keeps all files")),
    reloadable(with_effect(
        word<AT(audit_summaries), &summaries_of, &summaries_name>("audit.service_calls", "each|summary"),
        "summary counts the calls and events under a service's own identity once a minute, instead of "
        "recording each; `setup` turns it on for a new machine")),
});

#undef AT

/// A switch of earlier releases that is now always on. It can still be read, but is listed nowhere.
constexpr ConfigKey always_on(std::string_view name) {
  ConfigKey key;
  key.name = name;
  key.kind = ConfigKind::boolean;
  key.reload = true;
  key.read = [](const ConfigKey&, Config&, const Value&) -> Result<void> { return {}; };
  key.get = [](const Config&) { return Value(true); };
  key.is_equal = [](const Config&, const Config&) { return true; };
  key.move = [](Config&, Config&) {};
  return key;
}
constexpr ConfigKey retry_failed_key = always_on("services.retry_failed");

struct Reserved {
  std::string_view name, why;
};
// Documented keys without a meaning in this version. They are refused, because a setting must have an effect.
constexpr std::string_view unsupported = "is not supported in this version; remove it";
constexpr std::array reserved = std::to_array<Reserved>({
    {"broadcast.in_flight", unsupported},
    {"broadcast.per_node", unsupported},
    {"tls.key_type", unsupported},
    {"services.require_approval", unsupported},
    {"call.per_token", unsupported},
    {"call.rate", unsupported},
    {"call.burst", unsupported},
    {"services.pip", unsupported},
    {"services.host_restart_limit", unsupported},
    {"trace.ratio",
     "is not a setting: set the environment variables OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG"},
    {"trace.ring", unsupported},
    {"trace.otlp_endpoint", "is not a setting: set the environment variable OTEL_EXPORTER_OTLP_ENDPOINT"},
    {"ui.enabled", unsupported},
    {"ui.docs", unsupported},
});

std::string choices(std::string_view words) {
  std::string out = "one of ";
  for (const char c : words) c == '|' ? out += ", " : out += c;
  return out;
}

std::string range(const ConfigKey& key, std::string (*print)(std::int64_t)) {
  return (key.min == 0 ? "of at most " : "from " + print(key.min) + " to ") + print(key.max);
}

}  // namespace

std::string config_env(std::string_view name) {
  std::string out = "P2P_";
  for (const char c : name)
    out += c == '.' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
  return out;
}

std::span<const ConfigKey> config_keys() noexcept { return keys; }

const ConfigKey* find_config_key(std::string_view name) noexcept {
  if (name == retry_failed_key.name) return &retry_failed_key;
  const auto at = std::ranges::find(keys, name, &ConfigKey::name);
  return at == keys.end() ? nullptr : &*at;
}

std::string_view reserved_config_key(std::string_view name) noexcept {
  const auto at = std::ranges::find(reserved, name, &Reserved::name);
  return at == reserved.end() ? std::string_view{} : at->why;
}

bool holds_path(const ConfigKey& key) noexcept {
  return key.is_valid == &is_named_path || key.is_valid == &is_optional_path;
}

bool is_config_section(std::string_view name) noexcept {
  const auto has = [name](const auto& key) { return key.name.substr(0, key.name.find('.')) == name; };
  return std::ranges::any_of(keys, has) || std::ranges::any_of(reserved, has);
}

std::string nearest_config_key(std::string_view name) {
  std::vector<std::string_view> names;
  for (const ConfigKey& key : keys) names.push_back(key.name);
  for (const Reserved& key : reserved) names.push_back(key.name);
  return nearest(name, names);
}

std::string unknown_config_key(std::string_view name) {
  if (const std::string_view why = reserved_config_key(name); !why.empty())
    return std::string(name) + ' ' + std::string(why);
  std::string close;
  if (name.contains('.')) {
    close = nearest_config_key(name);
  } else {  // a key at the top level that belongs into a section
    const auto at = std::ranges::find(keys, name, &ConfigKey::leaf);
    if (at != keys.end()) close = at->name;
  }
  return "unknown key '" + shortened(name) + '\'' + (close.empty() ? "" : "; did you mean '" + close + "'?");
}

std::string expected_text(const ConfigKey& key) {
  const std::string zero = key.zero_is_off ? "0 or " : "";
  switch (key.kind) {
    case ConfigKind::boolean: return "true or false";
    case ConfigKind::integer:
      return "a whole number from " + std::to_string(key.min) + " to " + std::to_string(key.max);
    case ConfigKind::duration:
      return zero + "a duration " +
             range(key, [](std::int64_t ns) { return duration_text(std::chrono::nanoseconds(ns)); });
    case ConfigKind::size:
      return zero + "a size " +
             range(key, [](std::int64_t bytes) { return size_text(static_cast<std::uint64_t>(bytes)); });
    case ConfigKind::list:
      return "a list of " + std::string(key.expected) + (key.min > 0 ? ", not empty" : "");
    case ConfigKind::text:
      return key.expected.contains('|') ? choices(key.expected) : std::string(key.expected);
    case ConfigKind::table: return std::string(key.expected);
  }
  return {};
}

std::string_view origin_of(const Config& config, const ConfigKey& key) {
  const auto at = config.origins.find(key.name);
  return at == config.origins.end() ? std::string_view("default") : std::string_view(at->second);
}

}  // namespace p2p
