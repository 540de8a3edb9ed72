// The JSON Schema of service.toml, which runtime/hosting/settings/service_toml.cpp reads.
#include "cli/commands/apply/file_schemas.hpp"
#include "model/event_name.hpp"
#include "model/var_type.hpp"

namespace p2p {
namespace {
namespace service_keys {

constexpr std::int64_t million = 1'000'000;

Value typed(const char* type, const char* meaning) { return {{"type", type}, {"description", meaning}}; }
Value flag(const char* meaning) { return typed("boolean", meaning); }
Value text(const char* meaning) { return typed("string", meaning); }
Value word(const char* meaning) { return text(meaning).set("minLength", 1); }
Value texts(const char* meaning) { return typed("array", meaning).set("items", Value{{"type", "string"}}); }
Value number(std::int64_t least, std::int64_t most, const char* meaning) {
  return typed("integer", meaning).set("minimum", least).set("maximum", most);
}
Value duration(const char* meaning) {
  return {{"type", Value::array({"string", "number"})},
          {"pattern", duration_text_pattern},
          {"minimum", 0},
          {"description", std::string(meaning) + R"(: "250ms", "30s", or a number of seconds)"}};
}
Value choice(Array words, const char* meaning) { return text(meaning).set("enum", std::move(words)); }
Value either(const char* meaning, Value one, Value other) {
  return {{"description", meaning}, {"anyOf", Value::array({std::move(one), std::move(other)})}};
}
Value table(const char* meaning, Value keys) {
  return typed("object", meaning).set("properties", std::move(keys)).set("additionalProperties", false);
}
Value table_of(const char* meaning, Value each) {
  return typed("object", meaning).set("additionalProperties", std::move(each));
}
Value role(const char* meaning) { return choice({"viewer", "operator", "admin"}, meaning); }
Value signal_name(const char* meaning) {
  return choice({"SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"}, meaning);
}

Value method() {
  return table(
      "Overrides the options in the code",
      {{"enabled", flag("With false, the method does not exist")},
       {"description", word("One sentence for lists of methods")},
       {"public", flag("Allows calls over HTTP, from the command line and from other nodes")},
       {"role", role("The minimum role of the caller")},
       {"timeout", duration("The time limit of a call")},
       {"cache_ttl", duration("How long a result is cached")},
       {"cache_scope", choice({"node", "cluster", "caller"}, "Who shares a cached result")},
       {"cache_tags", text("Tags by which results are invalidated, separated by commas")},
       {"idempotent", flag("Allows a retry after a lost connection")},
       {"broadcastable", flag("Allows calls on many nodes at once")},
       {"max_concurrency", number(0, million, "The most concurrent calls; 0: no limit")},
       {"max_body", number(0, std::int64_t{16} << 20, "The largest request, in bytes")},
       {"failed_if", text("The member of the result that tells whether the call failed; ! negates it")},
       {"secret", text("The parameters to hide in logs, separated by commas")}});
}

Value program() {
  const Value command = texts("A program and its arguments, without a shell").set("minItems", 1);
  return table("Runs an ordinary program",
               {{"run", command},
                {"release",
                 texts("A command that runs once before a new version is rolled out").set("minItems", 1)},
                {"release_timeout", duration("The time limit of the release command")},
                {"port", either("Its port", choice({"auto"}, "A free port for each version"),
                                number(1, 65535, "A fixed port"))},
                {"check", either("Its health check", text("An HTTP path").set("pattern", "^/"), command)},
                {"env", table_of("Environment variables", text("The value"))},
                {"secret_files", texts("Keys of vars that hold the path of a private file with the value")},
                {"stop_signal", signal_name("Asks the program to stop")},
                {"linger", duration("How long a copy still serves after it was unlisted")},
                {"relay", number(1024, 65535, "Its port at 127.0.0.1 on machines that run the relay")},
                {"endpoints_signal", signal_name("Sent when the endpoint files change")}})
      .set("required", Value::array({"run"}));
}

Value limits() {
  return table(
      "Limits of a separate process; 0 means no limit",
      {{"memory_mib", number(0, 16 * million, "Memory in use, including child processes")},
       {"cpu_percent", number(0, million, "Percent of one core")},
       {"processes", number(0, million, "The number of processes")},
       {"tasks", number(0, million, "The number of processes and threads, under its own account")},
       {"open_files", number(0, million, "The number of open files")},
       {"in_flight", number(0, million, "The number of concurrent calls")},
       {"threads", number(1, 10'000, "Python's threads for plain methods and run_blocking")},
       {"stream_threads", number(1, 10'000, "Python's threads for plain generators, one for each")},
       {"hang_timeout", duration("The process is terminated if it does not respond for this long")}});
}

Value variable() {
  const Value name = word("The name of a variable or secret");
  const Array types(declarable_var_types.begin(), declarable_var_types.end());
  return either("What supplies the value", name,
                table("A variable with a type", {{"name", name}, {"type", choice(types, "Its type")}})
                    .set("required", Value::array({"name", "type"})));
}

Value file() {
  return table(
      "The settings of one service",
      {{"enabled", flag("With false, the node does not run the service")},
       {"entry", word("The file to run if the folder has several")},
       {"isolation", choice({"in_process", "process", "account", "auto"},
                            "Whether it runs inside the node, in a process, or under its own account")},
       {"start", choice({"auto", "manual", "debug"}, "With manual or debug, you start the process yourself")},
       {"reload", choice({"overlap", "stop-first", "manual", "pause"}, "How a version replaces the old one")},
       {"role", role("The role of the service's own identity")},
       {"promote_late_calls", flag("Has no effect; remove it")},
       {"domain", word("A group name in the service's description")},
       {"command", texts("The program and arguments of a service in another language")},
       {"program", program()},
       {"python", word("The interpreter of a Python service")},
       {"nodejs", word("The interpreter that runs main.js or main.ts, such as node")},
       {"timeouts", table("Time limits", {{"start", duration("For starting the service")},
                                          {"stop", duration("For stopping the service")}})},
       {"build", table("For C++ sources", {{"flags", texts("Compiler options")},
                                           {"include", texts("Include folders")},
                                           {"link", texts("Linker options")}})},
       {"restart", table("When the service is restarted, and when it counts as failed",
                         {{"max_failures", number(1, 1000, "After this many failures within the window")},
                          {"window", duration("The time in which failures are counted")},
                          {"if_unhealthy_for", duration("Restart a copy that is unhealthy for this long")}})},
       {"interchangeable", flag("Any copy can answer any call")},
       {"exclusive", flag("At most one copy runs")},
       {"stateful", flag("Each copy stays with its data, and only one process uses that at a time")},
       {"health", table("Health checks", {{"interval", duration("The time between checks")},
                                          {"timeout", duration("The time limit of one check")},
                                          {"warm_up", duration("How long a new copy may fail its check")}})},
       {"limits", limits()},
       {"env", texts("The node's environment variables to pass on")},
       {"methods", table_of("Methods by their name", method())},
       {"events", table_of("Events, such as \"shop.sold\"", word("The method that handles the event"))
                      .set("maxProperties", max_subscriptions)},
       {"vars", table_of("Keys of config, or a program's environment variables", variable())},
       {"config", typed("object", "The service's own settings")}});
}

}  // namespace service_keys
}  // namespace

Value service_file_schema() {
  Value schema{{"$schema", file_schema_draft}, {"title", "service.toml of p2p_admin"}};
  const Value file = service_keys::file();
  for (const auto& [keyword, value] : file.as_object()) schema.set(keyword, value);
  return schema;
}

}  // namespace p2p
