// AuditReaders: who has read the audit logs of all nodes lately. That somebody reads them is recorded once in ten minutes,
// or a terminal that follows them would fill them with its own reading.
//
// Threads: the main loop.
#pragma once

#include <map>
#include <string>

#include "base/time/clock.hpp"

namespace p2p {

class AuditReaders {
 public:
  static constexpr std::chrono::minutes remembered{10};

  /// Whether this read is to be recorded. `login`: the id of the reader's token.
  [[nodiscard]] bool begins_to_read(const std::string& login, Instant now) {
    std::erase_if(last_recorded_, [&](const auto& reader) { return now - reader.second >= remembered; });
    return last_recorded_.try_emplace(login, now).second;
  }

 private:
  std::map<std::string, Instant> last_recorded_;
};

}  // namespace p2p
