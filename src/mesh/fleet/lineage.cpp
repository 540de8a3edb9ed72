#include "fleet/lineage.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <span>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::uint64_t content_key(const std::string& name) {
  constexpr std::size_t bytes = 6;
  const Digest digest = sha256(name);
  std::uint64_t key = 0;
  for (const unsigned char byte : std::span(digest).first(bytes)) key = key << 8U | byte;
  return key;
}

std::uint64_t intent_key(const std::string& name) { return content_key('\n' + name); }

const LineageEntry& entry_or_none(const LineageEntries& entries, const std::string& name) {
  static const LineageEntry none;
  const auto found = entries.find(name);
  return found == entries.end() ? none : found->second;
}

std::set<std::string> names_in_either(const LineageEntries& one, const LineageEntries& other) {
  std::set<std::string> names;
  for (const LineageEntries* const entries : {&one, &other})
    for (const auto& [name, entry] : *entries) names.insert(name);
  return names;
}

}  // namespace

Result<Lineage> Lineage::parse(std::string_view text) try {
  const auto number = [](const Value& value) {
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(value.as_int(), 0, INT64_MAX / 2));
  };
  const Value document = json::parse(text).value_or(Value());
  Lineage lineage(number(document["base"]));
  lineage.rest_ = {number(document["rest"][0]), number(document["rest"][1])};
  for (const Value& row : document["runs"].as_array())
    lineage.runs_[number(row[0])] = {number(row[1]), number(row[2])};
  for (const Value& row : document["stamps"].as_array())
    lineage.stamps_[number(row[0])] = {number(row[1]), number(row[2])};
  return lineage;
} catch (const Error&) {
  return fail(Errc::parse_error, "its list of changes is damaged");
}

std::string Lineage::text() const {
  Array runs, stamps;
  for (const auto& [id, run] : runs_) runs.push_back(Value::array({id, run.generation, run.last_version}));
  for (const auto& [key, stamp] : stamps_) stamps.push_back(Value::array({key, stamp.run, stamp.version}));
  return json::dump(Value{{"base", base_},
                          {"rest", Value::array({rest_.run, rest_.version})},
                          {"runs", std::move(runs)},
                          {"stamps", std::move(stamps)}});
}

std::uint64_t Lineage::version() const {
  std::uint64_t highest = base_;
  for (const auto& [id, run] : runs_) highest = std::max(highest, run.last_version);
  return highest;
}

Lineage::Stamp Lineage::stamp_of(std::uint64_t key) const {
  return stamps_.contains(key) ? stamps_.at(key) : rest_;
}

bool Lineage::is_of(Stamp stamp, std::uint64_t generation) const {
  return runs_.contains(stamp.run) && runs_.at(stamp.run).generation == generation;
}

bool Lineage::contains(Stamp stamp, bool needs_proof) const {
  if (runs_.contains(stamp.run)) return stamp.version <= runs_.at(stamp.run).last_version;
  return !needs_proof && stamp.version <= base_;
}

bool Lineage::includes(const Lineage& other, std::uint64_t current) const {
  return other.base_ <= base_ && std::ranges::all_of(other.runs_, [&](const auto& run) {
           return contains({run.first, run.second.last_version}, run.second.generation == current);
         });
}

// ---------------------------------------------------------------- changes

void Lineage::record(const Change& change, const LineageEntries& before, const LineageEntries& after) {
  runs_[change.run] = {change.generation, change.version};
  for (const std::string& name : names_in_either(before, after)) {
    const LineageEntry &old = entry_or_none(before, name), &next = entry_or_none(after, name);
    if (old.intent != next.intent) stamps_[intent_key(name)] = {change.run, change.version};
    if (old.content != next.content) stamps_[content_key(name)] = {change.run, change.version};
  }
  shorten(max_stamps);
  while (runs_.size() > max_runs) {
    const auto oldest =
        std::ranges::min_element(runs_, {}, [](const auto& run) { return run.second.last_version; });
    base_ = std::max(base_, oldest->second.last_version);
    runs_.erase(oldest);
  }
}

void Lineage::shorten(std::size_t most) {
  if (stamps_.size() <= most) return;
  std::multimap<std::uint64_t, std::uint64_t> by_version;
  for (const auto& [key, stamp] : stamps_) by_version.emplace(stamp.version, key);
  for (auto oldest = by_version.begin(); stamps_.size() > most; ++oldest)
    rest_ = stamps_.extract(oldest->second).mapped();
}

// ---------------------------------------------------------------- merging

/// Decides about one entry, from its last change in each replica:
///
/// 1. Both replicas have the entry as run 1 left it. Run 2 changes it, and only the other replica has that change.
/// 2. The writer is restored. If it leaves the entry alone, the other replica contains the writer's last change, and wins.
/// 3. If the writer changes it in run 3, neither contains the other's change. That of the current generation wins.
/// 4. If the writer has been restored again since run 3, the later run wins. In both cases the loser is superseded.
Lineage::Verdict Lineage::judge(Stamp own, const Lineage& other, Stamp others, std::uint64_t current) const {
  const bool is_current = is_of(own, current);
  const bool is_own_new = !other.contains(own, is_current);
  if (contains(others, false)) return is_own_new ? Verdict::own : Verdict::unchanged;
  if (!is_own_new) return Verdict::other;
  return is_current || own.run >= others.run ? Verdict::own_supersedes : Verdict::other_supersedes;
}

Lineage::Merged Lineage::merge(const LineageEntries& own, const Lineage& other, const LineageEntries& others,
                               std::uint64_t current) {
  const auto judge_by = [&](std::uint64_t key) {
    return judge(stamp_of(key), other, other.stamp_of(key), current);
  };
  Merged merged;
  for (const std::string& name : names_in_either(own, others)) {
    const LineageEntry &mine = entry_or_none(own, name), &theirs = entry_or_none(others, name);
    const bool has_intent = !mine.intent.empty() || !theirs.intent.empty();
    const bool intents_differ = mine.intent != theirs.intent;
    const Verdict verdict = judge_by(intents_differ ? intent_key(name) : content_key(name));
    const bool takes_theirs = verdict == Verdict::other || verdict == Verdict::other_supersedes;
    if (const LineageEntry& winner = takes_theirs ? theirs : mine; !winner.value.is_null())
      merged.entries[name] = winner;
    // Entries can differ without a known change if an earlier release has written both replicas.
    const bool is_plain_update = verdict == Verdict::own || verdict == Verdict::other;
    // Nor has such a release recorded removals, so an entry that its replica lacks may never have been there.
    const bool is_only_absent =
        !takes_theirs && theirs.value.is_null() && other.stamp_of(content_key(name)).run == 0;
    if (!is_plain_update && !is_only_absent && (has_intent ? intents_differ : mine.content != theirs.content))
      merged.superseded.push_back({name, takes_theirs ? mine.value : theirs.value});
  }
  add_changes_of(other, current);
  return merged;
}

void Lineage::add_changes_of(const Lineage& other, std::uint64_t current) {
  const auto winner = [&](Stamp own, Stamp others) {
    const Verdict verdict = judge(own, other, others, current);
    return verdict == Verdict::other || verdict == Verdict::other_supersedes ? others : own;
  };
  for (const auto& [key, stamp] : other.stamps_) stamps_.try_emplace(key, rest_);
  for (auto& [key, stamp] : stamps_) stamp = winner(stamp, other.stamp_of(key));
  rest_ = winner(rest_, other.rest_);
  base_ = std::max(base_, other.base_);
  for (const auto& [id, run] : other.runs_)
    if (Run& own = runs_[id]; own.last_version < run.last_version) own = run;
}

Object differing_entries(const LineageEntries& lost, const LineageEntries& kept) {
  Object differing;
  for (const std::string& name : names_in_either(lost, kept))
    if (const LineageEntry& entry = entry_or_none(lost, name);
        entry.content != entry_or_none(kept, name).content)
      differing.push_back({name, entry.value});
  return differing;
}

}  // namespace p2p
