#include "service_store/request_keys/key_index.hpp"

#include <bit>

namespace p2p {
namespace {

std::string share_of_row(const std::string& name) { return name.substr(0, key_share_length); }

/// Lower for larger responses, and equal for those of a similar size.
int displacement_rank(std::size_t bytes) { return std::countl_zero(bytes); }

}  // namespace

std::string KeyIndex::part_name(const std::string& id, std::size_t number) {
  return id + '/' + std::to_string(number);
}

KeyRow KeyIndex::find(const std::string& name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? KeyRow() : KeyRow{found->second.record, found->second.version};
}

std::size_t KeyIndex::note(const std::string& name, KeyRow row, std::optional<std::size_t> bytes) {
  std::size_t before = 0;
  if (const auto found = entries_.find(name); found != entries_.end()) {
    before = found->second.bytes;
    remove(*found);
    entries_.erase(found);
  }
  if (!row.record) return before;
  const std::string response = std::exchange(row.record->response, {});
  Entry entry{*std::move(row.record), std::move(row.version), bytes.value_or(response.size())};
  add(*entries_.emplace(name, std::move(entry)).first);
  return before;
}

void KeyIndex::add(const Entries::value_type& row) {
  const auto& [name, entry] = row;
  Share& share = shares_[share_of_row(name)];
  for (Usage* const usage : {&all_, static_cast<Usage*>(&share)}) {
    usage->keys += is_part(name) ? 0U : 1U;
    usage->bytes += entry.bytes;
    usage->rows.emplace(entry.record.until, name);
  }
  if (entry.bytes > 0) share.responses.emplace(displacement_rank(entry.bytes), entry.record.until, name);
}

void KeyIndex::remove(const Entries::value_type& row) {
  const auto& [name, entry] = row;
  Share& share = shares_.at(share_of_row(name));
  for (Usage* const usage : {&all_, static_cast<Usage*>(&share)}) {
    usage->keys -= is_part(name) ? 0U : 1U;
    usage->bytes -= entry.bytes;
    usage->rows.erase({entry.record.until, name});
  }
  share.responses.erase({displacement_rank(entry.bytes), entry.record.until, name});
  if (share.rows.empty()) shares_.erase(share_of_row(name));
}

Result<void> KeyIndex::check_room(const std::string& id, WallTime now) const {
  if (entries_.contains(id)) return {};
  const auto full = [now](const Usage& usage) {
    return fail(too_many_keys(std::max<std::chrono::nanoseconds>(usage.rows.begin()->first - now, {})));
  };
  if (const auto share = shares_.find(share_of_row(id));
      share != shares_.end() && share->second.keys >= Idempotency::max_keys / Idempotency::subject_fraction)
    return full(share->second);
  if (all_.keys >= Idempotency::max_keys) return full(all_);
  return {};
}

std::optional<std::vector<std::string>> KeyIndex::displaced_by(const std::string& id,
                                                               std::size_t bytes) const {
  static const Share none;
  const auto found = shares_.find(share_of_row(id));
  const Share& share = found == shares_.end() ? none : found->second;
  std::vector<std::string> names;
  std::size_t freed = 0;
  auto next = share.responses.begin();
  while (share.bytes - freed + bytes > max_bytes / Idempotency::subject_fraction) {
    if (next == share.responses.end() || names.size() == max_displaced) return std::nullopt;
    freed += entries_.at(names.emplace_back(std::get<std::string_view>(*next++))).bytes;
  }
  if (all_.bytes - freed + bytes > max_bytes) return std::nullopt;
  return names;
}

std::vector<std::string> KeyIndex::expired(WallTime now, std::size_t most) const {
  std::vector<std::string> names;
  for (const auto& [until, name] : all_.rows) {
    if (now < until || names.size() == most) break;
    names.emplace_back(name);
  }
  return names;
}

}  // namespace p2p
