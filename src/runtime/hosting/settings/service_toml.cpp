#include "hosting/settings/service_toml.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/ranges.h>
#include <p2p/convert.hpp>
#include <p2p/detail/declaration.hpp>

#include "base/secrets/digest.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/impl/program_toml.hpp"
#include "hosting/impl/toml_reader.hpp"
#include "hosting/settings/account_obstacle.hpp"
#include "hosting/settings/vars_toml.hpp"
#include "model/event_name.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using std::chrono::duration_cast;
using std::chrono::milliseconds;
using Node = TomlNode;
template <class T>
using Key = TomlReader::Key<T>;

constexpr std::size_t max_dots = 200;  // on one line; enough for a list of addresses
constexpr std::int64_t max_body = 16LL * 1024 * 1024, max_concurrency = 1'000'000;

// ---------------------------------------------------------------- methods.<name>

constexpr std::string_view roles[] = {"viewer", "operator", "admin"};
constexpr std::string_view scopes[] = {"node", "cluster", "caller"};

Role role(TomlReader& reader, const Node& node, const std::string& path) {
  return role_of(roles[reader.choice(node, path, roles)]);
}

std::vector<std::string> parts_of(std::string_view list) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    const auto comma = std::min(list.find(','), list.size());
    std::string_view part = list.substr(0, comma);
    while (part.starts_with(' ')) part.remove_prefix(1);
    while (part.ends_with(' ')) part.remove_suffix(1);
    if (!part.empty()) parts.emplace_back(part);
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return parts;
}

/// For options that depend on the code and cannot be set here.
void reject_override(TomlReader& reader, const Node& node, const std::string& path, MethodOverride&) {
  reader.add_error(node.value_position,
                   path + " depends on the code and cannot be set here; set it in SERVICE_METHOD");
}

/// Empty: no result means failure.
void failed_if(TomlReader& reader, const Node& node, const std::string& path, MethodOverride& settings) {
  settings.failed_if = reader.text(node, path);
  if (!settings.failed_if->empty() && !detail::is_failure_rule(*settings.failed_if))
    reader.add_error(node.value_position,
                     path + ": expected the name of a member of the result, optionally prefixed with !");
}

constexpr Key<MethodOverride> method_keys[] = {
    {"enabled", [](auto& r, auto& n, auto& p, auto& m) { m.enabled = r.flag(n, p); }},
    {"description", [](auto& r, auto& n, auto& p, auto& m) { m.description = r.word(n, p); }},
    {"public", [](auto& r, auto& n, auto& p, auto& m) { m.is_public = r.flag(n, p); }},
    {"role", [](auto& r, auto& n, auto& p, auto& m) { m.role = role(r, n, p); }},
    {"timeout", [](auto& r, auto& n, auto& p, auto& m) { m.timeout_ns = r.time(n, p, 1ms, 600s).count(); }},
    {"cache_ttl",
     [](auto& r, auto& n, auto& p, auto& m) { m.cache_ttl_ns = r.time(n, p, 0s, 24h * 366).count(); }},
    {"cache_scope",
     [](auto& r, auto& n, auto& p, auto& m) { m.cache_scope = scopes[r.choice(n, p, scopes)]; }},
    {"cache_tags", [](auto& r, auto& n, auto& p, auto& m) { m.cache_tags = r.text(n, p); }},
    {"idempotent", [](auto& r, auto& n, auto& p, auto& m) { m.idempotent = r.flag(n, p); }},
    {"broadcastable", [](auto& r, auto& n, auto& p, auto& m) { m.broadcastable = r.flag(n, p); }},
    {"max_concurrency",
     [](auto& r, auto& n, auto& p, auto& m) { m.max_concurrency = r.integer(n, p, 0, max_concurrency); }},
    {"max_body", [](auto& r, auto& n, auto& p, auto& m) { m.max_body = r.integer(n, p, 0, max_body); }},
    {"failed_if", &failed_if},
    {"secret", [](auto& r, auto& n, auto& p, auto& m) { m.secrets = parts_of(r.text(n, p)); }},
    {"threadsafe", &reject_override},
    {"stream", &reject_override},
};

void methods(TomlReader& reader, const Node& node, const std::string& path, ServiceSettings& into) {
  if (!node.is_table) return reader.expected(node, path, "a table");
  for (const TomlNode& method : node.members) {
    MethodOverride& method_settings = into.methods[method.key];
    method_settings.line = static_cast<int>(method.key_position.line);
    method_settings.column = static_cast<int>(method.key_position.column);
    reader.table(method, path + '.' + method.key, method_keys, method_settings);
  }
}

// ---------------------------------------------------------------- build

/// Include folders: relative to the service's folder, or absolute and not writable by other users.
void include(TomlReader& reader, const Node& node, const std::string& path, ServiceSettings::Build& into) {
  into.include = reader.words(node, path);
  for (const std::string& folder : into.include) {
    if (folder.starts_with('/')) {
      std::error_code error;
      if (!std::filesystem::is_directory(folder, error))
        reader.add_error(node.value_position, path + ": the folder does not exist: " + folder);
      else if (const auto way = check_path_permissions(folder); !way)
        reader.add_error(node.value_position, path + ": " + way.error().message);
      continue;
    }
    for (const auto& part : std::filesystem::path(folder))
      if (part == "..")
        reader.add_error(node.value_position,
                         path + ": " + folder + " is outside the service's folder; use an absolute path");
  }
}

/// Flags that change the compiler's output file or output type, so that the node would not find the library.
bool changes_output(std::string_view flag) {
  static constexpr std::string_view exact[] = {
      "-c", "-S", "-E", "-M", "-MM", "-MD", "-MMD", "-fsyntax-only", "-shared"};
  return std::find(std::begin(exact), std::end(exact), flag) != std::end(exact) || flag.starts_with("-o") ||
         flag.starts_with("-MF") || flag.starts_with("-MT") || flag.starts_with("-MJ") ||
         flag.starts_with("--ou") || flag.starts_with("--oformat");  // long options can be abbreviated
}

/// The same for linker options: "-Wl,-s,-o,/x". Options after "-Xlinker" are separate items of the list.
bool changes_linker_output(std::string_view flag) {
  if (!flag.starts_with("-Wl,")) return false;
  for (flag.remove_prefix(4); !flag.empty();) {
    const auto part = flag.substr(0, flag.find(','));
    flag.remove_prefix(std::min(flag.size(), part.size() + 1));
    if (part.starts_with("-o") || part.starts_with("--ou") || part.starts_with("--oformat")) return true;
    if (part.starts_with('@')) return true;  // a file with more options
  }
  return false;
}

/// Other flags are passed on unchanged. A flag that changes the exported symbols leads to the error "no
/// EXPORT_SERVICE".
std::vector<std::string> options(TomlReader& reader, const Node& node, const std::string& path) {
  std::vector<std::string> list = reader.words(node, path);
  for (const std::string& flag : list)
    if (!flag.starts_with('-') || flag == "-")
      reader.add_error(node.value_position,
                       path + ": \"" + flag + "\" is not an option: options begin with -");
    else if (changes_output(flag) || changes_linker_output(flag))
      reader.add_error(node.value_position,
                       path + ": " + flag + " is not allowed: it changes the compiler's output file");
  return list;
}

constexpr Key<ServiceSettings::Build> build_keys[] = {
    {"flags", [](auto& r, auto& n, auto& p, auto& b) { b.flags = options(r, n, p); }},
    {"include", &include},
    {"link", [](auto& r, auto& n, auto& p, auto& b) { b.link = options(r, n, p); }},
};

// ---------------------------------------------------------------- the rest

void subscribed_events(TomlReader& reader, const Node& node, const std::string& path, ServiceSettings& into) {
  if (!node.is_table || node.members.size() > max_subscriptions)
    return reader.expected(node, path, "a table of at most 100 events");
  for (const TomlNode& member : node.members) {
    if (!is_event_name(member.key))
      return reader.add_error(member.key_position,
                              fmt::format("{}: expected \"SERVICE.NAME\" in quotes, or one of {}", path,
                                          fmt::join(live_event_names, ", ")));
    const std::string key = path + ".\"" + member.key + '"';
    if (!is_method_name(into.events[member.key] = reader.word(member, key)))
      reader.add_error(member.value_position, key + ": expected the name of a method");
  }
}

struct Timeouts {
  milliseconds start, stop;
};
constexpr Key<Timeouts> timeout_keys[] = {
    {"start", [](auto& r, auto& n, auto& p,
                 auto& t) { t.start = duration_cast<milliseconds>(r.time(n, p, 1ms, 1h)); }},
    {"stop",
     [](auto& r, auto& n, auto& p, auto& t) { t.stop = duration_cast<milliseconds>(r.time(n, p, 1ms, 1h)); }},
};
constexpr Key<ServiceSettings::Restart> restart_keys[] = {
    {"max_failures",
     [](auto& r, auto& n, auto& p, auto& t) { t.max_failures = static_cast<int>(r.integer(n, p, 1, 1000)); }},
    {"window", [](auto& r, auto& n, auto& p,
                  auto& t) { t.window = duration_cast<milliseconds>(r.time(n, p, 1s, 24h)); }},
    {"if_unhealthy_for",
     [](auto& r, auto& n, auto& p, auto& t) {
       t.if_unhealthy_for = duration_cast<milliseconds>(r.time(n, p, 1s, 24h));
     }},
};
constexpr Key<ServiceSettings::Health> health_keys[] = {
    {"interval", [](auto& r, auto& n, auto& p,
                    auto& h) { h.interval = std::chrono::ceil<milliseconds>(r.time(n, p, 0s, 24h)); }},
    {"timeout", [](auto& r, auto& n, auto& p,
                   auto& h) { h.timeout = duration_cast<milliseconds>(r.time(n, p, 1ms, 600s)); }},
    {"warm_up", [](auto& r, auto& n, auto& p,
                   auto& h) { h.warm_up = duration_cast<milliseconds>(r.time(n, p, 0s, 1h)); }},
};

// ---------------------------------------------------------------- services in separate processes

using Process = ProcessSettings;

/// Names of environment variables for the service, except those with secrets of the node.
std::vector<std::string> variables(TomlReader& reader, const Node& node, const std::string& path) {
  std::vector<std::string> list = reader.words(node, path);
  for (const std::string& name : list)
    if (name.find('=') != name.npos)
      reader.add_error(node.value_position, path + ": \"" + name + "\" is not a valid variable name");
    else if (name == "JWT_SECRET_KEY" || name.starts_with("P2P_"))
      reader.add_error(node.value_position,
                       path + ": " + name + " is reserved for the node and cannot be passed to a service");
  return list;
}

constexpr std::int64_t max_limit = 1'000'000, max_threads = 10'000;
constexpr Key<Process::Limits> limit_keys[] = {
    {"memory_mib",
     [](auto& r, auto& n, auto& p, auto& l) { l.memory_mib = r.integer(n, p, 0, 16 * max_limit); }},
    {"cpu_percent",
     [](auto& r, auto& n, auto& p, auto& l) { l.cpu_percent = r.integer(n, p, 0, max_limit); }},
    {"processes", [](auto& r, auto& n, auto& p, auto& l) { l.processes = r.integer(n, p, 0, max_limit); }},
    {"tasks", [](auto& r, auto& n, auto& p, auto& l) { l.tasks = r.integer(n, p, 0, max_limit); }},
    {"open_files", [](auto& r, auto& n, auto& p, auto& l) { l.open_files = r.integer(n, p, 0, max_limit); }},
    {"in_flight", [](auto& r, auto& n, auto& p, auto& l) { l.in_flight = r.integer(n, p, 0, max_limit); }},
    {"threads", [](auto& r, auto& n, auto& p, auto& l) { l.threads = r.integer(n, p, 1, max_threads); }},
    {"stream_threads",
     [](auto& r, auto& n, auto& p, auto& l) { l.stream_threads = r.integer(n, p, 1, max_threads); }},
    {"hang_timeout", [](auto& r, auto& n, auto& p,
                        auto& l) { l.hang_timeout = duration_cast<milliseconds>(r.time(n, p, 0s, 24h)); }},
};

void read_isolation(TomlReader& reader, const Node& node, const std::string& path, ServiceSettings& into) {
  static constexpr std::string_view names[] = {"in_process", "process", "account", "auto"};
  const std::string_view name = names[reader.choice(node, path, names)];
  into.process.own_process = name != "in_process";
  if (name == "process" || name == "in_process") into.process.isolation = Isolation::shared;
  if (name == "account") into.process.isolation = Isolation::account;
  if (name == "auto") into.process.isolation = Isolation::automatic;
}

/// Without `isolation`, the account depends on the node, which checks the same when it has chosen one.
void check_account_keys(TomlReader& reader, const Node& file, const ServiceSettings& settings) {
  const Node* limits = file.find("limits");
  if (const Node* tasks = limits == nullptr ? nullptr : limits->find("tasks");
      tasks != nullptr && settings.process.isolation == Isolation::shared)
    reader.add_error(tasks->key_position,
                     "limits.tasks: applies only to a service with its own account; remove `isolation`, or "
                     "use limits.processes");
  if (const auto obstacle = obstacle_to_own_account(settings);
      obstacle && settings.process.asks_for_account())
    reader.add_error(file.find(obstacle->key)->value_position, obstacle->text);
}

void check_nodejs_keys(TomlReader& reader, const Node& file) {
  if (file.find("nodejs") == nullptr) return;
  for (const char* key : {"command", "program", "entry", "python"})
    if (const Node* found = file.find(key))
      reader.add_error(
          found->key_position,
          fmt::format(
              "{}: cannot be combined with `nodejs`, which runs main.js or main.ts; remove one of them",
              key));
}

void read_start(TomlReader& reader, const Node& node, const std::string& path, ServiceSettings& into) {
  static constexpr std::string_view names[] = {"auto", "manual", "debug"};
  const std::string_view name = names[reader.choice(node, path, names)];
  into.process.manual = name != "auto";
  into.process.is_debugged = name == "debug";
}

/// A breakpoint must not stop the node or fail a check, and leaving the debugger must not use up the restarts.
void prepare_debugging(ServiceSettings& settings) {
  settings.process.own_process = true;
  settings.start = debugging_time;
  settings.health.interval = 0ms;
  settings.restart = {.counts_failures = false};
  settings.build.flags.insert(settings.build.flags.end(), {"-O0", "-g"});
}

constexpr std::string_view reloads[] = {"overlap", "stop-first", "manual", "pause"};

constexpr Key<ServiceSettings> keys[] = {
    {"enabled", [](auto& r, auto& n, auto& p, auto& s) { s.enabled = r.flag(n, p); }},
    {"entry", [](auto& r, auto& n, auto& p, auto& s) { s.entry = r.word(n, p); }},
    {"isolation", &read_isolation},
    {"start", &read_start},
    {"reload",
     [](auto& r, auto& n, auto& p, auto& s) { s.reload = static_cast<ReloadMode>(r.choice(n, p, reloads)); }},
    {"role", [](auto& r, auto& n, auto& p, auto& s) { s.role = role(r, n, p); }},
    {"promote_late_calls", [](auto& r, auto& n, auto& p, auto& s) { s.asks_for_promotion = r.flag(n, p); }},
    {"domain", [](auto& r, auto& n, auto& p, auto& s) { s.domain = r.word(n, p).substr(0, 64); }},
    {"command", [](auto& r, auto& n, auto& p, auto& s) { s.process.command = r.words(n, p); }},
    {"program", &read_program},
    {"python", [](auto& r, auto& n, auto& p, auto& s) { s.process.python = r.word(n, p); }},
    {"nodejs", [](auto& r, auto& n, auto& p, auto& s) { s.process.nodejs = r.word(n, p); }},
    {"timeouts",
     [](auto& r, auto& n, auto& p, auto& s) {
       Timeouts both{s.start, s.stop};
       r.table(n, p, timeout_keys, both);
       s.start = both.start;
       s.stop = both.stop;
     }},
    {"build", [](auto& r, auto& n, auto& p, auto& s) { r.table(n, p, build_keys, s.build); }},
    {"restart", [](auto& r, auto& n, auto& p, auto& s) { r.table(n, p, restart_keys, s.restart); }},
    {"interchangeable", [](auto& r, auto& n, auto& p, auto& s) { s.interchangeable = r.flag(n, p); }},
    {"exclusive", [](auto& r, auto& n, auto& p, auto& s) { s.exclusive = r.flag(n, p); }},
    {"stateful", [](auto& r, auto& n, auto& p, auto& s) { s.stateful = r.flag(n, p); }},
    {"health", [](auto& r, auto& n, auto& p, auto& s) { r.table(n, p, health_keys, s.health); }},
    {"limits", [](auto& r, auto& n, auto& p, auto& s) { r.table(n, p, limit_keys, s.process.limits); }},
    {"env", [](auto& r, auto& n, auto& p, auto& s) { s.process.env = variables(r, n, p); }},
    {"methods", &methods},
    {"events", &subscribed_events},
    {"vars", [](auto&, auto&, auto&, auto&) {}},  // read_service_vars needs the whole file
    {"config", [](auto& r, auto& n, auto& p, auto& s) { s.config = r.document(n, p); }},
};

}  // namespace

/// The relay of release 1.5.0 keeps its generated configuration in the data folder, and does not state `stateful`.
bool states_no_data(const TomlNode& file) {
  if (const TomlNode* const stated = file.find("stateful")) return stated->value == Value(false);
  const TomlNode* const program = file.find("program");
  if (program == nullptr || program->find("endpoints_signal") == nullptr) return false;
  const TomlNode* const run = program->find("run");
  return run != nullptr && run->value == Value(Array{"python3", "-IS", "relay.py"});
}

HostingResult<ServiceSettings> read_service_toml(const std::string& folder, std::string_view text) {
  const std::string file = folder + '/' + std::string(service_toml_name);
  Result<TomlNode> parsed = read_toml(text, {service_toml_limit, max_dots});
  if (!parsed) {
    const Value& detail = parsed.error().detail();
    return failed_step(FailureReason{"settings",
                                     detail["what"].get<std::string>(parsed.error().message()),
                                     file,
                                     detail["line"].get<int>(0),
                                     detail["column"].get<int>(0),
                                     {}});
  }
  ServiceSettings settings = parsed->find("program") == nullptr ? ServiceSettings() : program_defaults();
  settings.file = file;
  const Digest digest = sha256(text);
  settings.hash = hex(as_text(digest));
  settings.is_stateless = states_no_data(*parsed);
  TomlReader reader(file);
  reader.table(*parsed, "", keys, settings);
  read_service_vars(reader, *parsed, settings);
  if (!reader.reason()) check_nodejs_keys(reader, *parsed);
  if (!reader.reason()) complete_program(reader, *parsed, settings);
  if (!reader.reason()) check_account_keys(reader, *parsed, settings);
  if (!reader.reason() && settings.restart.if_unhealthy_for > 0s && settings.health.interval == 0s)
    reader.add_error(parsed->find("restart")->find("if_unhealthy_for")->key_position,
                     "restart.if_unhealthy_for: needs periodic checks; remove it, or raise health.interval");
  if (reader.reason()) return failed_step(*std::move(reader.reason()));
  if (settings.process.is_debugged) prepare_debugging(settings);
  if (!settings.exclusive && !settings.stateful) return settings;
  if (parsed->find("isolation") == nullptr) settings.process.own_process = true;
  if (parsed->find("reload") == nullptr) settings.reload = ReloadMode::stop_first;
  const bool overlaps = settings.reload == ReloadMode::overlap || settings.reload == ReloadMode::pause;
  if (overlaps || !settings.process.own_process || settings.process.manual)
    return failed_step("settings",
                       std::string(settings.exclusive ? "exclusive" : "stateful") +
                           ": the node must start the service in a separate process, and "
                           "stop the old version first; remove " +
                           (overlaps                  ? "`reload`"
                            : settings.process.manual ? "`start`"
                                                      : "`isolation`"),
                       file);
  return settings;
}

}  // namespace p2p
