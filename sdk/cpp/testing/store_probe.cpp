// A service for tests/api/store_kits_test.py, which runs it on a node and, as this program, in the kit. The program reads
// the parameters of `ask` from each line, and prints the result.
#include <p2p/cluster.hpp>

namespace cluster = p2p::cluster;
using p2p::Task;
using p2p::Value;

class Run : public p2p::BaseService {
 public:
  static constexpr auto SERVICE_NAME = "probe_cpp";  // NOLINT(readability-identifier-naming)

  SERVICE_METHOD(ask, (function, arguments), public = true);
  Task<Value> ask(std::string function, Value arguments) {
    try {
      if (function == "store_write") co_return co_await write(arguments);
      if (function == "store_scan") co_return co_await scan(arguments);
      co_return (co_await cluster::store_keys(*this, arguments[0].as_string())).size();
    } catch (const p2p::Error& error) {
      co_return Value{{"error", errc_name(error.code())},
                      {"key", error.detail()["key"]},
                      {"reason", error.detail()["reason"]}};
    }
  }

 private:
  Task<Value> write(Value rows) {
    using Version = std::optional<std::string>;
    std::vector<cluster::Change> changes;
    for (const Value& row : rows.as_array()) {
      if (row[0] == Value("Put"))
        changes.emplace_back(cluster::Put{row[1].as_string(), row[2], row[3].get<Version>()});
      else
        changes.emplace_back(cluster::Delete{row[1].as_string(), row[2].get<Version>()});
    }
    const std::vector<std::string> versions = co_await cluster::store_write(*this, std::move(changes));
    co_return p2p::Array(versions.begin(), versions.end());
  }

  Task<Value> scan(Value arguments) {
    const cluster::Page page = co_await cluster::store_scan(
        *this, arguments[0].as_string(), arguments[1].as_string(), arguments[2].get<int>());
    Value entries = Value::array();
    for (const auto& [key, value, version] : page.entries)
      entries.push_back({{"key", key}, {"value", value}, {"version", version}});
    co_return Value{{"entries", entries}, {"next", page.next ? Value(*page.next) : Value()}};
  }
};

EXPORT_SERVICE(Run)

#ifdef P2P_PROBE_IN_KIT
#include <iostream>

#include <p2p/testing_cluster.hpp>

int main() {
  p2p::ClusterHarness probe({.config = Value::object()});
  probe.start();
  for (std::string line; std::getline(std::cin, line);)
    std::cout << probe.call("ask", Value::from_json(line)).to_json() << '\n' << std::flush;
}
#endif
