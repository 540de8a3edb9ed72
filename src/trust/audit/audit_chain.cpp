#include "audit/audit_chain.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <system_error>

#include "audit/audit_files.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_breaks = 100'000;  // the check ends there, which bounds its memory

std::string fault_id(std::string_view description) { return hex(as_text(sha256(description))).substr(0, 16); }

/// What logrotate has left around a file of the log.
struct Rotations {
  bool has_older = false, has_same_or_newer = false, has_unreadable = false;

  /// Whether logrotate explains that records are missing before the file. It deletes its oldest files first, and a log that
  /// was simply emptied has no rotated file.
  [[nodiscard]] bool explain_gap() const { return has_unreadable || (!has_older && has_same_or_newer); }
};

/// A place where the chain does not continue.
struct ChainBreak {
  AuditBreak fault;
  std::uint64_t after = 0;  // the number of the last intact record before it
  AuditLink until{};        // the record that the next intact one follows
  bool is_between_files = false, is_rotated = false, is_removed = false;

  [[nodiscard]] bool covers(std::uint64_t seq) const { return after < seq && seq <= until.seq; }
};

class ChainCheck {
 public:
  ChainCheck(AuditLink after, std::span<const WitnessedHead> heads) : heads_(heads.begin(), heads.end()) {
    verdict_.last = std::move(after);
    std::ranges::sort(heads_, std::greater(), [](const WitnessedHead& head) { return head.link.seq; });
    for (const WitnessedHead& head : heads_) unseen_.emplace(head.link.seq, head.link.hash);
  }

  [[nodiscard]] Result<void> read(const std::filesystem::path& file, Rotations rotations) {
    auto reader = AuditLineReader::open(file);
    if (!reader) return fail(std::move(reader.error()));
    std::string line;
    for (std::uint64_t number = 1; breaks_.size() < max_breaks && reader->next(line); ++number) {
      const Result<AuditSeal> seal = read_audit_line(line);
      if (reader->is_incomplete() || !seal) {
        add_damage({file.native(), number,
                    reader->is_incomplete() ? "the last line is incomplete" : seal.error().message()},
                   line);
        continue;
      }
      if (!is_in_damage_ && (seal->link.seq != verdict_.last.seq + 1 || seal->prev != verdict_.last.hash)) {
        add_damage({file.native(), number, reason_of_jump(*seal)}, {});
        ChainBreak& jump = breaks_.back();
        jump.is_between_files = number == 1 && seal->link.seq > verdict_.last.seq + 1;
        jump.is_rotated = jump.is_between_files && action_of_audit_line(line) == audit_moved_action &&
                          rotations.explain_gap();
      }
      add_record(*seal, line);
    }
    has_unreadable_ = rotations.has_unreadable;
    return {};
  }

  [[nodiscard]] AuditVerdict finish() && {
    for (const ChainBreak& one : breaks_) {
      if (one.is_rotated && !one.is_removed) verdict_.gaps.push_back(text_of_rotated(one));
      if (!is_accepted(one)) add_fault(one.fault);
    }
    if (breaks_.size() >= max_breaks)
      add_fault({.file = {},
                 .reason = "the log has too many errors to be checked completely; move its files elsewhere "
                           "for inspection, so that the node starts a new audit log"});
    for (const WitnessedHead& head : heads_) judge(head);
    if (last_loss_ != 0)
      verdict_.gaps.push_back("the node could not write some records: see audit.gap, last at record " +
                              std::to_string(last_loss_));
    if (!acknowledgement_.empty()) verdict_.gaps.push_back(acknowledgement_);
    if (!verdict_.faults.empty()) verdict_.broken = verdict_.faults.front();
    return std::move(verdict_);
  }

 private:
  [[nodiscard]] std::string reason_of_jump(const AuditSeal& seal) const {
    if (seal.link.seq == verdict_.last.seq + 1) return "the previous record was changed";
    return "record " + std::to_string(seal.link.seq) + " found where " +
           std::to_string(verdict_.last.seq + 1) + " was expected";
  }

  /// Damaged lines in a row are one fault, whose id depends on all of them and on the intact records around them.
  void add_damage(AuditBreak fault, std::string_view line) {
    if (!std::exchange(is_in_damage_, true)) {
      fault.id = verdict_.last.hash;
      breaks_.push_back({.fault = std::move(fault), .after = verdict_.last.seq});
    }
    std::string& id = breaks_.back().fault.id;
    id = fault_id(id + std::string(line));
  }

  void add_record(const AuditSeal& seal, std::string_view line) {
    if (std::exchange(is_in_damage_, false)) {
      ChainBreak& ended = breaks_.back();
      ended.fault.id = fault_id(ended.fault.id + seal.link.hash);
      ended.until = {.seq = seal.link.seq - 1, .hash = seal.prev};
    }
    verdict_.last = seal.link;
    ++verdict_.records;
    unseen_.erase({seal.link.seq, seal.link.hash});
    if (action_of_audit_line(line) == audit_acknowledge_action) add_acknowledgement(line);
    if (action_of_audit_line(line) == "audit.gap") last_loss_ = seal.link.seq;
    if (const auto removal = AuditRemoval::read(line)) add_removal(*removal);
  }

  /// Files of logrotate outlast the node's own, and with those the records that explain the older gaps between them.
  void add_removal(const AuditRemoval& removal) {
    for (ChainBreak& one : breaks_) {
      if (one.is_between_files && one.until.seq < removal.last.seq) one.is_removed = true;
      if (one.until != removal.last) continue;
      one.is_removed = true;
      verdict_.removed = removal;
    }
  }

  void add_acknowledgement(std::string_view line) {
    const Value record = json::parse(line).value_or(Value());
    const Value& ids = record["params"]["faults"];
    if (!ids.is_array() || ids.size() == 0) return;
    for (const Value& id : ids.as_array())
      if (id.is_string() && acknowledged_.size() < max_breaks) acknowledged_.insert(id.as_string());
    const auto text = [](const Value& value) {
      return value.is_string() ? value.as_string() : std::string();
    };
    acknowledgement_ = "missing or changed records were acknowledged, last by " + text(record["actor"]) +
                       " on " + text(record["ts"]).substr(0, 10) + ": " + text(record["params"]["reason"]);
  }

  [[nodiscard]] bool is_accepted(const ChainBreak& one) const {
    return one.is_removed || one.is_rotated || acknowledged_.contains(one.fault.id);
  }

  [[nodiscard]] std::string text_of_rotated(const ChainBreak& one) const {
    return "records " + std::to_string(one.after + 1) + " to " + std::to_string(one.until.seq) +
           " were not checked: another program rotated them, and " +
           (has_unreadable_ ? "compressed them in a format that p2p_admin cannot read (it reads only gzip)"
                            : "their files are gone");
  }

  void judge(const WitnessedHead& head) {
    if (!unseen_.contains({head.link.seq, head.link.hash})) return verdict_.settled.push_back(head.link);
    const std::string id = fault_id(head.link.hash);
    const auto gap =
        std::ranges::find_if(breaks_, [&](const ChainBreak& one) { return one.covers(head.link.seq); });
    if (acknowledged_.contains(id) || (gap != breaks_.end() && is_accepted(*gap)))
      return verdict_.settled.push_back(head.link);
    if (std::ranges::count(verdict_.faults, id, &AuditBreak::id) > 0) return;  // another witness has it too
    const std::string found = head.link.seq > verdict_.last.seq
                                  ? "the log ends at record " + std::to_string(verdict_.last.seq)
                                  : "the log no longer has that record";
    add_fault({.file = {},
               .reason = "records are missing: " + head.witness + " remembers record " +
                         std::to_string(head.link.seq) + ", but " + found +
                         "; the log was emptied, truncated, replaced or restored from a backup",
               .id = id});
  }

  void add_fault(const AuditBreak& fault) {
    if (verdict_.faults.size() < AuditVerdict::max_faults) verdict_.faults.push_back(fault);
  }

  std::vector<WitnessedHead> heads_;  // the newest first
  std::set<std::pair<std::uint64_t, std::string>> unseen_;
  AuditVerdict verdict_;
  std::vector<ChainBreak> breaks_;
  std::set<std::string> acknowledged_;
  std::string acknowledgement_;  // the text for the last one
  std::uint64_t last_loss_ = 0;  // the number of the last audit.gap record
  bool is_in_damage_ = false, has_unreadable_ = false;
};

}  // namespace

std::string AuditBreak::text() const {
  return file.empty() ? reason : file + ", line " + std::to_string(line) + ": " + reason;
}

std::string AuditVerdict::removed_text() const {
  if (!removed) return {};
  return "the first " + std::to_string(removed->last.seq) + " were removed by " + removed->limit +
         ", last on " + removed->at.substr(0, 10);
}

Value AuditVerdict::document() const {
  Value result{{"success", !broken}, {"records", records}, {"reason", broken ? broken->text() : ""}};
  if (removed) result.set("removed", removed_text());
  if (!gaps.empty()) result.set("gaps", Array(gaps.begin(), gaps.end()));
  return result;
}

Value AuditVerdict::acknowledgement(const std::string& reason) const {
  Value ids = Value::array();
  for (const AuditBreak& fault : faults) ids.push_back(fault.id);
  return Value{{"reason", reason}, {"first_fault", broken ? broken->text() : ""}, {"faults", std::move(ids)}};
}

Result<AuditVerdict> verify_audit(const std::filesystem::path& file, AuditLink after) {
  ChainCheck check(std::move(after), {});
  if (auto read = check.read(file, {}); !read) return fail(std::move(read.error()));
  return std::move(check).finish();
}

Result<AuditVerdict> verify_audit_log(const std::filesystem::path& path,
                                      std::span<const WitnessedHead> heads) {
  const EarlierAuditFiles earlier = earlier_audit_files(path);
  ChainCheck check({}, heads);
  Rotations rotations{.has_unreadable = earlier.has_unreadable};
  auto left = std::ranges::count(earlier.files, false, &EarlierAuditFile::is_own);
  for (const EarlierAuditFile& file : earlier.files) {
    rotations.has_same_or_newer = left > 0;
    if (auto read = check.read(file.path, rotations); !read) return fail(std::move(read.error()));
    rotations.has_older = rotations.has_older || !file.is_own;
    if (!file.is_own) --left;
  }
  rotations.has_same_or_newer = false;
  if (std::error_code error; std::filesystem::exists(path, error) || earlier.files.empty())
    if (auto read = check.read(path, rotations); !read) return fail(std::move(read.error()));
  return std::move(check).finish();
}

}  // namespace p2p
