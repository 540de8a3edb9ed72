#include "audit/denial_aggregator.hpp"

namespace p2p {
namespace {

/// Without the port, which "10.0.0.1:51422" and "[::1]:51422" have, "10.0.0.1", "::1" and "unix:uid=0" not.
std::string address_of(const std::string& peer) {
  const std::size_t colon = peer.rfind(':');
  const bool has_port = colon != std::string::npos && colon > 0 &&
                        (peer[colon - 1] == ']' || peer.find(':') == colon) &&
                        peer.find_first_not_of("0123456789", colon + 1) == std::string::npos;
  return has_port ? peer.substr(0, colon) : peer;
}

}  // namespace

std::optional<AuditRecord> DenialAggregator::add(AuditRecord denial, Instant now) {
  Key key(address_of(denial.peer), denial.outcome);
  if (!windows_.contains(key) && windows_.size() >= max_keys) {
    denial.peer = "others";
    denial.outcome = "denied";
    key = {denial.peer, denial.outcome};
  }
  const auto found = windows_.find(key);
  if (found == windows_.end() || (found->second.end <= now && found->second.count == 0)) {
    windows_.insert_or_assign(std::move(key), Window{.end = now + window, .last = {}, .count = 0});
    return denial;
  }
  found->second.last = std::move(denial);
  ++found->second.count;
  return std::nullopt;
}

std::vector<AuditRecord> DenialAggregator::due(Instant now) {
  std::vector<AuditRecord> records;
  for (auto at = windows_.begin(); at != windows_.end();) {
    Window& open = at->second;
    if (open.end > now) {
      ++at;
    } else if (open.count == 0) {
      at = windows_.erase(at);
    } else {  // its record opens the next window, so continuous denials make one record per second
      records.push_back(take_record(open));
      open.end = now + window;
      ++at;
    }
  }
  return records;
}

std::vector<AuditRecord> DenialAggregator::flush() {
  std::vector<AuditRecord> records;
  for (auto& [key, open] : windows_) {
    if (open.count > 0) records.push_back(take_record(open));
  }
  windows_.clear();
  return records;
}

AuditRecord DenialAggregator::take_record(Window& open) {
  AuditRecord record = std::move(open.last);
  record.count = std::exchange(open.count, 0);
  return record;
}

}  // namespace p2p
