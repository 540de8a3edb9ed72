#include "access/coordinators/recovery_notice.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/time/calendar_time.hpp"
#include "model/value_text.hpp"
#include "state/restore_mark.hpp"

namespace p2p {

std::string outdated_copy_text(const std::string& node_id, bool may_lack_writes) {
  return fmt::format(
      "the copy on {} may be outdated: it may lack recent {}changes to schedules, runbooks, variables and "
      "receivers, so a paused or removed schedule may run again, and a replaced secret may be back",
      node_id, may_lack_writes ? "writes to stores, and " : "");
}

RecoveryNotice::RecoveryNotice(const StateDir& state) : state_(state) {
  if (const Result<Secret> saved = state.read(recovery_notice_file))
    use(json::parse(saved->reveal()).value_or(Value()));
}

void RecoveryNotice::use(const Value& document) {
  const Value& saved_term = document["term_before"];
  term_before_ =
      static_cast<std::uint64_t>(saved_term.kind() == Value::Kind::integer ? saved_term.as_int() : 0);
  may_lack_writes_ = document["has_all_writes"] != Value(true);
  recovered_at_ = read_rfc3339(document["at"].is_string() ? document["at"].as_string() : "");
}

Result<void> RecoveryNotice::write(const Value& document) {
  Result<void> written = state_.write(recovery_notice_file, json::dump(document));
  if (written) use(document);
  return written;
}

Result<void> RecoveryNotice::save(std::uint64_t term, WallTime now, bool may_lack_writes) {
  return write(Value{{"term_before", term}, {"at", rfc3339(now)}, {"has_all_writes", !may_lack_writes}});
}

std::string RecoveryNotice::text(const std::string& node_id, std::uint64_t term, WallTime now) const {
  if (!recovered_at_ || term <= term_before_ || now - *recovered_at_ >= lifetime) return {};
  return fmt::format(
      "the cluster was recovered at {}, and {}; check `p2p_admin runbook ls` and `p2p_admin var ls`, and "
      "then end this "
      "warning with `p2p_admin coordinators dismiss`",
      rfc3339(*recovered_at_), outdated_copy_text(node_id, may_lack_writes_));
}

}  // namespace p2p
