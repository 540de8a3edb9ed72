#include "hosting/impl/program_toml.hpp"

#include <algorithm>

#include <fmt/ranges.h>
#include <p2p/detail/nearest.hpp>

#include "base/json/json.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using VariableNames = std::vector<std::string>;

constexpr std::size_t max_program_items =
    256;  // arguments, or variables; the file's size bounds their length
constexpr std::int64_t first_unprivileged_port = 1024, last_tcp_port = 65535;

/// Unlike a word, it may be empty or have several lines.
std::string program_text(TomlReader& reader, TomlPosition place, const Value& value,
                         const std::string& path) {
  if (!value.is_string())
    reader.add_error(place, path + ": expected a string; put numbers and booleans in quotes");
  else if (value.as_string().contains('\0'))
    reader.add_error(place, path + ": a program cannot receive a NUL character; remove it");
  else
    return value.as_string();
  return {};
}

std::vector<std::string> program_command(TomlReader& reader, const TomlNode& node, const std::string& path) {
  std::vector<std::string> command;
  if (!node.value.is_array()) {
    reader.expected(node, path, "a list of the program and its arguments",
                    R"(; write ["redis-server", "--port", "${PORT}"], or ["sh", "-c", "..."] for a shell)");
    return command;
  }
  for (const Value& item : node.value.as_array())
    command.push_back(program_text(reader, node.value_position, item,
                                   fmt::format("{}, item {}", path, command.size() + 1)));
  if (command.empty() || command.front().empty())
    reader.add_error(node.value_position, path + ": the list must begin with the name of a program");
  if (command.size() > max_program_items)
    reader.add_error(node.value_position, fmt::format("{}: at most {} items", path, max_program_items));
  return command;
}

void program_port(TomlReader& reader, const TomlNode& node, const std::string& path, ProgramSettings& into) {
  if (node.value == Value("auto"))
    into.auto_port = true;
  else if (node.value.kind() == Value::Kind::integer)
    into.fixed_port = static_cast<std::uint16_t>(reader.integer(node, path, 1, last_tcp_port));
  else
    reader.expected(node, path, "\"auto\", or a number without quotes");
}

void program_check(TomlReader& reader, const TomlNode& node, const std::string& path, ProgramSettings& into) {
  if (node.value.is_array()) {
    into.check_command = program_command(reader, node, path);
    return;
  }
  if (!node.value.is_string() || !node.value.as_string().starts_with('/'))
    return reader.expected(node, path, R"(an HTTP path such as "/health", or a command as a list)");
  into.check_path = reader.text(node, path);
  if (std::ranges::any_of(into.check_path, [](char c) { return c <= ' ' || c > '~'; }))
    reader.add_error(node.value_position,
                     path +
                         ": the HTTP path has a space or a special character; percent-encode it, or write a "
                         "command as a list");
  if (into.check_path.contains("${"))
    reader.add_error(node.value_position,
                     path + ": variables are not expanded in an HTTP path; use a command as the check");
}

void program_env(TomlReader& reader, const TomlNode& node, const std::string& path, ProgramSettings& into) {
  if (!node.is_table || node.members.size() > max_program_items)
    return reader.expected(
        node, path,
        fmt::format("a table such as {{ MODE = \"live\" }}, with at most {} keys", max_program_items));
  for (const TomlNode& member : node.members)
    into.env[member.key] = program_text(reader, member.value_position, member.value, path + '.' + member.key);
}

void program_relay(TomlReader& reader, const TomlNode& node, const std::string& path, ProgramSettings& into) {
  into.relay = static_cast<std::uint16_t>(reader.integer(node, path, first_unprivileged_port, last_tcp_port));
  if (into.relay >= first_auto_port && into.relay <= last_auto_port)
    reader.add_error(node.value_position,
                     fmt::format("{}: the ports {} to {} are reserved for `port = \"auto\"`; choose another, "
                                 "such as 18080",
                                 path, first_auto_port, last_auto_port));
}

int program_signal(TomlReader& reader, const TomlNode& node, const std::string& path) {
  static constexpr std::string_view names[] = {"SIGTERM", "SIGINT",  "SIGQUIT", "SIGHUP",
                                               "SIGUSR1", "SIGUSR2", "SIGWINCH"};
  static constexpr int numbers[] = {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH};
  return numbers[reader.choice(node, path, names)];
}

constexpr TomlReader::Key<ProgramSettings> program_keys[] = {
    {"run", [](auto& r, auto& n, auto& p, auto& s) { s.run = program_command(r, n, p); }},
    {"release", [](auto& r, auto& n, auto& p, auto& s) { s.release = program_command(r, n, p); }},
    {"release_timeout",
     [](auto& r, auto& n, auto& p, auto& s) {
       s.release_timeout = std::chrono::ceil<std::chrono::milliseconds>(r.time(n, p, 1s, 24h));
     }},
    {"port", &program_port},
    {"check", &program_check},
    {"env", &program_env},
    {"secret_files", [](auto& r, auto& n, auto& p, auto& s) { s.secret_files = r.words(n, p); }},
    {"stop_signal", [](auto& r, auto& n, auto& p, auto& s) { s.stop_signal = program_signal(r, n, p); }},
    {"linger",
     [](auto& r, auto& n, auto& p, auto& s) {
       s.linger = std::chrono::ceil<std::chrono::milliseconds>(r.time(n, p, 0s, 10min));
     }},
    {"relay", &program_relay},
    {"endpoints_signal",
     [](auto& r, auto& n, auto& p, auto& s) { s.endpoints_signal = program_signal(r, n, p); }},
};

void refuse_keys_of_other_services(TomlReader& reader, const TomlNode& file) {
  static constexpr std::pair<std::string_view, std::string_view> reasons[] = {
      {"command", "program.run says what runs"},
      {"entry", "program.run says what runs"},
      {"reload", "program.port decides how it is updated"},
      {"start", "the node always starts it"},
      {"build", "the node does not compile it"},
      {"config", "it gets its settings from program.env and [vars]"},
      {"methods", "it has no methods"},
      {"promote_late_calls", "it has no methods"},
      {"events", "it has no methods"}};
  for (const auto& [key, reason] : reasons)
    if (const TomlNode* found = file.find(key))
      reader.add_error(
          found->key_position,
          fmt::format("{0}: does not apply to a [program], because {1}; remove `{0}`", key, reason));
}

/// Those that the node sets.
VariableNames given_variables(const ProgramSettings& program) {
  VariableNames names{"HOST", "DATA_DIR"};
  if (program.has_port()) names.emplace_back("PORT");
  if (program.endpoints_signal != 0) names.emplace_back("ENDPOINTS_DIR");
  return names;
}

void define_variables(TomlReader& reader, const TomlNode* table, std::string_view path,
                      VariableNames& names) {
  if (table == nullptr) return;
  for (const TomlNode& member : table->members) {
    if (!is_var_name(member.key))
      reader.add_error(member.key_position, fmt::format("{}: {} cannot name an environment variable; use {}",
                                                        path, json::dump(member.key), var_name_rule));
    if (std::ranges::count(names, member.key) > 0)
      reader.add_error(
          member.key_position,
          fmt::format("{}.{}: the node or [vars] already sets this variable; remove or rename it", path,
                      member.key));
    names.push_back(member.key);
  }
}

std::string unknown_variable_text(const std::string& name, const VariableNames& known) {
  if (!is_var_name(name)) return "expected ${NAME}; write $${ for a literal ${, for example for a shell";
  if (name == "PORT") return "${PORT} is not set, because the program has no port; add `port = \"auto\"`";
  if (const std::string close = nearest(name, known); !close.empty())
    return fmt::format("${{{}}} is not set; did you mean ${{{}}}?", name, close);
  return fmt::format(
      "${{{0}}} is not set; add it to [vars] or program.env, or write $${{{0}}} to keep the text", name);
}

void check_program_variables(TomlReader& reader, const TomlNode& file, const ServiceSettings& settings,
                             const ProgramSettings& program) {
  const TomlNode& table = *file.find("program");
  VariableNames known = given_variables(program);
  define_variables(reader, file.find("vars"), "vars", known);
  define_variables(reader, table.find("env"), "program.env", known);
  VariableNames inherited = settings.process.env;
  inherited.insert(inherited.end(), {"PATH", "HOME", "LANG", "TZ"});
  known.insert(known.end(), inherited.begin(), inherited.end());
  const auto check = [&](const std::string& text, const TomlNode& node, const std::string& path) {
    for (const std::string& name : variables_named_in(text))
      if (std::ranges::count(known, name) == 0)
        return reader.add_error(node.value_position, path + ": " + unknown_variable_text(name, known));
  };
  for (const std::string& text : program.run) check(text, *table.find("run"), "program.run");
  for (const std::string& text : program.check_command) check(text, *table.find("check"), "program.check");
  for (const std::string& text : program.release) check(text, *table.find("release"), "program.release");
  for (const auto& [key, text] : program.env) {
    const TomlNode& node = *table.find("env")->find(key);
    check(text, node, "program.env." + key);
    for (const std::string& name : variables_named_in(text))
      if (program.env.contains(name) && std::ranges::count(inherited, name) == 0)
        reader.add_error(
            node.value_position,
            fmt::format("program.env.{}: cannot use ${{{}}} from the same table; repeat its value", key,
                        name));
  }
  for (const std::string& name : program.secret_files)
    if (!settings.vars.contains(name))
      reader.add_error(table.find("secret_files")->value_position,
                       fmt::format("program.secret_files: {0} is not a key of [vars]; add `vars = {{ {0} = "
                                   "\"{0}\" }}` above [program]",
                                   name));
}

}  // namespace

ServiceSettings program_defaults() {
  ServiceSettings settings;
  settings.stop = 30s;
  settings.health.interval = 2s;
  settings.health.timeout = 3s;  // so that a copy that hangs is unlisted within 10 s
  settings.process.own_process = true;
  settings.process.isolation = Isolation::automatic;
  // PostgreSQL has a process for each connection, and a JVM may have a thread for each.
  settings.process.limits = {.memory_mib = 0, .processes = 0, .tasks = 8192, .open_files = 65'536};
  return settings;
}

void read_program(TomlReader& reader, const TomlNode& node, const std::string& path, ServiceSettings& into) {
  for (const char* key : {"vars", "timeouts", "limits", "health", "restart", "isolation", "exclusive",
                          "stateful", "enabled", "python"})
    if (const TomlNode* found = node.find(key))
      reader.add_error(found->key_position,
                       fmt::format("{}.{}: this is a top-level key; move it above [program]", path, key));
  reader.table(node, path, program_keys, into.process.program.emplace());
}

void complete_program(TomlReader& reader, const TomlNode& file, ServiceSettings& settings) {
  if (!settings.process.program) return;
  const ProgramSettings& program = *settings.process.program;
  const TomlNode& table = *file.find("program");
  refuse_keys_of_other_services(reader, file);
  if (!settings.process.own_process)
    reader.add_error(file.find("isolation")->value_position,
                     "isolation: a [program] cannot run inside the node; remove `isolation`");
  if (program.run.empty())
    reader.add_error(table.key_position, R"(program: `run` is missing; add it, as in run = ["./server"])");
  if (!program.has_port() && !program.check_path.empty())
    reader.add_error(table.find("check")->value_position,
                     "program.check: an HTTP path needs a port; add `port`, or write a command as a list");
  if (!program.has_port() && program.relay != 0)
    reader.add_error(table.find("relay")->value_position,
                     "program.relay: the program has no port to relay to; add `port`");
  if (const TomlNode* const limit = table.find("release_timeout");
      limit != nullptr && program.release.empty())
    reader.add_error(limit->key_position,
                     "program.release_timeout: the program has no release command; add `release`");
  check_program_variables(reader, file, settings, program);
  // Such a program may write its first file only when it stops, as Redis does. Its successor would have started without it.
  const bool gets_data_folder = std::ranges::any_of(program.run, [](const std::string& word) {
    return std::ranges::count(variables_named_in(word), "DATA_DIR") > 0;
  });
  const bool may_overlap = program.auto_port && !settings.exclusive && !settings.stateful &&
                           (settings.is_stateless || !gets_data_folder);
  settings.reload = may_overlap ? ReloadMode::overlap : ReloadMode::stop_first;
}

std::vector<std::string> variables_named_in(std::string_view text) {
  std::vector<std::string> names;
  (void)expand_variables(text, {}, &names);
  return names;
}

}  // namespace p2p
