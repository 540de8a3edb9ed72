#include "testing/cluster/history.hpp"

#include <fmt/format.h>

namespace p2p::sim {

void History::note(std::string_view text) {
  if (!has_failed()) lines_.push_back(fmt::format("{:9.3f}  {}", elapsed().count(), text));
}

void History::fail(const std::string& why) {
  if (has_failed()) return;
  note("FAILED: " + why);
  failure_ = why;
}

}  // namespace p2p::sim
