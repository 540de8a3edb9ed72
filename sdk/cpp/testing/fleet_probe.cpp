// A service for tests/api/fleet_kits_test.py, which runs it on a node and, as this program, in the kit. The program reads
// a method and its parameters from each line, and prints the result.
#include <p2p/cluster.hpp>

namespace cluster = p2p::cluster;
using p2p::Task;
using p2p::Value;

class Run : public p2p::BaseService {
 public:
  static constexpr auto SERVICE_NAME = "probe_cpp";  // NOLINT(readability-identifier-naming)

  SERVICE_METHOD(ask, (function, arguments), public = true);
  Task<Value> ask(std::string function, Value arguments) {
    const auto name = arguments["name"].get<std::string>();
    const p2p::Duration wait{static_cast<std::int64_t>(arguments["wait"].get<double>() * 1e9)};
    try {
      if (function == "nodes") co_return p2p::to_value(co_await cluster::nodes(*this));
      if (function == "start_runbook")
        co_return co_await cluster::start_runbook(*this, name, arguments.get<cluster::RunbookOptions>());
      if (function == "job")
        co_return p2p::to_value(co_await cluster::job(*this, arguments["id"].as_string(), wait));
      if (function == "clear_problem") co_return co_await cluster::clear_problem(*this, name);
      co_await cluster::raise_problem(*this, name, arguments["text"].as_string());
      co_return Value();
    } catch (const p2p::Error& error) {
      co_return Value{{"error", errc_name(error.code())}, {"reason", error.detail()["reason"]}};
    }
  }

  SERVICE_METHOD(ask_briefly, (function, arguments), public = true, timeout = 5);
  Task<Value> ask_briefly(std::string function, Value arguments) {
    return ask(std::move(function), std::move(arguments));
  }
};

EXPORT_SERVICE(Run)

#ifdef P2P_PROBE_IN_KIT
#include <iostream>

#include <p2p/testing_cluster.hpp>

int main() {
  using p2p::TestFleet;
  using p2p::literals::operator""_s;
  p2p::ClusterHarness probe({.config = Value::object(), .node_id = "ctl"});
  TestFleet& fleet = probe.fleet();
  fleet.set_node("ctl", {.role = "coordinator"});
  fleet.set_node("web", {});
  fleet.set_node("off", {.status = "left"});
  const auto exit_with_code = [](const std::string&, const TestFleet::Strings& params) {
    return TestFleet::Outcome{std::stoi(params.at("code")), params.at("word")};
  };
  fleet.grant("exit", {.run = exit_with_code,
                       .nodes = {{"off", "web"}},
                       .params = {{"code", "[0-9]"}, {"word", "[a-z]+"}},
                       .defaults = {{"code", "0"}}});
  fleet.grant("paired", {.batch = 2, .duration = 600_s});
  fleet.grant("slow", {.duration = 600_s});
  probe.start();
  for (std::string line; std::getline(std::cin, line);) {
    const Value request = Value::from_json(line);
    const std::string& method = request[0].as_string();
    if (method == "revoke") fleet.revoke(request[1].as_string());
    const Value result =
        method.starts_with("ask") ? probe.call(method, request[1]) : p2p::to_value(probe.problems());
    std::cout << result.to_json() << '\n' << std::flush;
  }
}
#endif
