// EnvironmentHolds: the virtual environments with which this node is about to start a process, or may start one again.
//
// Threads: the main loop's. A token may be released anywhere.
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace p2p {

struct EnvironmentHold {
  std::string service;
  std::vector<std::string> names;  ///< PythonEnvironment::names
  bool is_complete = false;        ///< pip is done with it
};

class EnvironmentHolds {
 public:
  /// The environment stays for as long as the result exists.
  [[nodiscard]] std::shared_ptr<const void> add(EnvironmentHold hold) {
    auto token = std::make_shared<int>();
    entries_.push_back({std::move(hold), token});
    return token;
  }

  /// All that have existed since the last call.
  [[nodiscard]] std::vector<EnvironmentHold> collect() {
    std::vector<EnvironmentHold> all;
    for (const Entry& entry : entries_) all.push_back(entry.hold);
    std::erase_if(entries_, [](const Entry& entry) { return entry.token.expired(); });
    return all;
  }

 private:
  struct Entry {
    EnvironmentHold hold;
    std::weak_ptr<const void> token;
  };
  std::vector<Entry> entries_;
};

}  // namespace p2p
