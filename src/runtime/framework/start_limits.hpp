// StartLimits: how long a program may take to pass its first check.
//
// A new version gets `timeouts.start` and `health.warm_up`. A version that has run before may need longer than it once did:
//
//   1. A database is deployed while it is empty, and starts within a second.
//   2. A year later its machine loses power, and it needs three minutes to replay its log.
//   3. Each start that runs out of time doubles the limit of the next, so the fourth one finishes.
//   4. The start after that gets twice the time that this one took.
//
// Threads: the main loop.
// Limits:  it remembers the last `max_versions` versions of each folder, so that a rollback finds its version too.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "framework/service_settings.hpp"

namespace p2p {

/// One word that differs for other files or variables.
[[nodiscard]] std::string program_version(std::string_view content, const Value& variables);

struct StartLimit {
  std::chrono::milliseconds time{0};
  std::string name{};  ///< for messages: "timeouts.start"
  bool has_run = false;
  bool is_extended = false;  ///< beyond what its settings give
};

class StartLimits {
 public:
  static constexpr std::chrono::milliseconds longest = std::chrono::hours(1);
  static constexpr std::size_t max_versions = 4, max_entries = 1000;
  using Save = std::function<void(const std::string& text)>;

  /// `saved` is the last text given to `save`. Without this call, all is forgotten when the node stops.
  void restore(const std::string& saved, Save save);
  /// For a folder that ran under a release which kept no such record. Its next version counts as the one that ran.
  void assume_has_run(const std::string& folder);
  /// Every other change saves itself.
  void save() const;

  [[nodiscard]] StartLimit limit_of(const std::string& folder, const std::string& version,
                                    const ServiceSettings& settings) const;
  void note_start(const std::string& folder, const std::string& version, std::chrono::milliseconds took);
  /// For a version that has run before. Returns the limit of its next start, which is `expired` if that cannot grow.
  std::chrono::milliseconds note_timeout(const std::string& folder, const std::string& version,
                                         std::chrono::milliseconds expired);

 private:
  struct Entry {
    std::string folder, version;
    std::chrono::milliseconds limit{0};
  };
  void remember(Entry entry);

  std::vector<Entry> entries_;  // the latest first
  Save save_;
};

}  // namespace p2p
