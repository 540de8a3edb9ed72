// The simulation's etcd as a program, for etcd_contract_test.py. It reads a line {"path", "request"}, and writes a line with the
// response, or with {"error"}.
#include <iostream>

#include "base/json/json.hpp"
#include "testing/cluster/etcd_key_space.hpp"

int main() try {
  p2p::sim::EtcdKeySpace keys;
  for (std::string line; std::getline(std::cin, line);) {
    const p2p::Value asked = p2p::json::parse(line).value();
    const p2p::Result<p2p::Value> response = keys.answer(asked["path"].as_string(), asked["request"]);
    std::cout << p2p::json::dump(response ? *response
                                          : p2p::Value::object().set("error", response.error().message()))
              << '\n'
              << std::flush;
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
