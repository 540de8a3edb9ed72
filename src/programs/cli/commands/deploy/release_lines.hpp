// ReleaseLines: what `deploy` prints of a release command, from the member `release` of a deployment.
//
//   release  started on web-1
//     Applying shop.0002_price... OK
//   release  succeeded on web-1
#pragma once

#include <cstdint>
#include <string>

#include <p2p/value.hpp>

namespace p2p {

class ReleaseLines {
 public:
  /// The lines that this document adds to the ones before.
  [[nodiscard]] std::string update(const Value& deployment);

 private:
  std::uint64_t shown_lines_ = 0;
  bool has_started_ = false, has_ended_ = false, is_cut_ = false;
};

/// "`python3 manage.py migrate` runs once on web-1, for at most 1 h"; empty if the rollout has no release command.
[[nodiscard]] std::string release_plan_text(const Value& deployment);
/// For `deploy ls`: lines about a release command that is under way or has not succeeded.
[[nodiscard]] std::string release_notes(const Value& deployment);

}  // namespace p2p
