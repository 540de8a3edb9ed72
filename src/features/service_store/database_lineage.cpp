#include "service_store/database_lineage.hpp"

#include <algorithm>
#include <set>
#include <sstream>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

constexpr std::size_t superseded_bytes_per_file = StateDir::max_file_bytes / 4;

std::string store_entry_prefix(const std::string& name) { return "store " + name + " key "; }

struct StoreAncestry {
  std::string origin{};  // as in StoreCopy
  Lineage lineage{0};
  std::uint64_t number = 0;               // of the last commit that `lineage` has
  std::uint64_t run = 1, generation = 0;  // of later commits; 1 until a writer without etcd has begun one

  [[nodiscard]] bool exists() const { return !origin.empty() || lineage.is_recorded(); }
  [[nodiscard]] StoreNotes notes() const {
    return {{"origin", '=' + origin},  // a note cannot be empty
            {"lineage", lineage.text()},
            {"run", fmt::format("{} {} {}", run, generation, number)}};
  }

  static StoreAncestry noted_in(const StoreImage& image) {
    StoreNotes notes = image.notes;
    StoreAncestry noted;
    std::istringstream numbers(notes["run"]);
    numbers >> noted.run >> noted.generation >> noted.number;
    Result<Lineage> lineage = Lineage::parse(notes["lineage"]);
    if (!numbers || !lineage || notes["origin"].empty())
      return {.origin = image.state.number == 0 ? "" : "unknown"};
    noted.origin = notes["origin"].substr(1);
    noted.lineage = *std::move(lineage);
    return noted;
  }

  /// As of the image's commit. `rows` are by number; without them, it only tells which changes the image contains.
  static StoreAncestry of(const StoreImage& image, const std::string& name = {},
                          std::span<const StoreRow> rows = {}) {
    StoreAncestry next = noted_in(image);
    if (image.state.number <= next.number) return next;
    const auto record = [&, version = next.lineage.version()](std::uint64_t commit,
                                                              const LineageEntries& keys) {
      next.lineage.record({next.run, next.generation, version + commit - next.number}, {}, keys);
    };
    const LineageEntry written{.value = {}, .content = "written"};
    std::uint64_t unlisted = std::max(next.number, image.state.forgotten);
    if (rows.size() > Lineage::max_stamps)
      unlisted = std::max(unlisted, rows[rows.size() - Lineage::max_stamps - 1].number);
    while (!rows.empty() && rows.front().number <= unlisted) rows = rows.subspan(1);
    if (unlisted > next.number) record(unlisted, {{"", written}});  // any key may have changed then
    next.lineage.shorten(unlisted > next.number ? 0 : Lineage::max_stamps - rows.size());
    for (const StoreRow& row : rows) record(row.number, {{store_entry_prefix(name) + row.key, written}});
    record(image.state.number, {});
    next.number = image.state.number;
    return next;
  }
};

/// The entries of `image` that `other` does not have with the same version.
LineageEntries entries_only_in(const std::string& name, const StoreImage& image, const StoreImage& other) {
  std::set<std::pair<std::string_view, std::string_view>> known;
  for (const StoreRow& row : other.rows) known.emplace(row.key, row.version);
  LineageEntries entries;
  for (const StoreRow& row : image.rows) {
    if (!row.exists() || known.contains({row.key, row.version})) continue;
    const Value value = json::parse(row.value, json::no_limits, json::no_levels).value_or(Value(row.value));
    entries[store_entry_prefix(name) + row.key] = {.value = Value::array({row.version, value}),
                                                   .content = row.version};
  }
  return entries;
}

StoreSize size_of_rows(std::span<const StoreRow> rows) {
  StoreSize size;
  for (const StoreRow& row : rows)
    if (row.exists()) size = {size.keys + 1, size.bytes + row.bytes()};
  return size;
}

/// The rows of `own`, with those of `other` for the entries that are `taken`.
std::vector<StoreRow> combined_rows(const std::string& name, const StoreImage& own, const StoreImage& other,
                                    const Object& taken) {
  std::set<std::string> keys;
  for (const auto& [entry, value] : taken) keys.insert(entry.substr(store_entry_prefix(name).size()));
  std::vector<StoreRow> rows;
  for (const StoreRow& row : own.rows)
    if (row.exists() && !keys.contains(row.key)) rows.push_back(row);
  for (const StoreRow& row : other.rows)
    if (row.exists() && keys.contains(row.key)) rows.push_back(row);
  return rows;
}

}  // namespace

Result<void> begin_store_run(StoreDatabase& database, const std::string& name,
                             const Lineage::Change& change) {
  const Result<std::string> run = database.note("run");
  if (!run) return fail(run.error());
  if (run->starts_with(fmt::format("{} {} ", change.run, change.generation))) return {};
  const Result<StoreNotes> notes = database.notes();
  if (!notes) return fail(notes.error());
  StoreImage image{.notes = *notes};
  StoreCursor cursor{StoreAncestry::noted_in(image).number};
  for (bool is_last = false; !is_last;) {
    const Result<StorePage> page = database.changes_after(cursor);
    if (!page) return fail(page.error());
    for (const StoreRow& row : page->rows) image.rows.push_back({.key = row.key, .number = row.number});
    if (!image.rows.empty()) cursor = {image.rows.back().number, image.rows.back().key};
    image.state = page->state;
    is_last = page->is_last;
  }
  StoreAncestry next = StoreAncestry::of(image, name, image.rows);
  next.number = image.state.number;
  next.run = change.run;
  next.generation = change.generation;
  return database.set_notes(next.notes(), StoreDatabase::Sync::now);
}

Result<void> inherit_store_lineage(StoreDatabase& database, const StoreCopy& document) {
  const Result<StoreState> state = database.state();
  if (!state) return fail(state.error());
  // Damage always has the same hash, but stores that began anew after it are not related.
  const std::string& origin =
      document.origin == StoreCopy(truncated_store).hash ? state->head : document.origin;
  return database.set_notes(StoreAncestry{origin, document.lineage, state->number}.notes(),
                            StoreDatabase::Sync::now);
}

Result<StoreImage> image_of_document(const std::string& name, const StoreCopy& document) {
  std::optional<std::vector<StoreRow>> rows = rows_of_store_document(document.text);
  if (!rows) return fail(damaged_store(name));
  return StoreImage{.state = {.size = size_of_rows(*rows)},
                    .notes = StoreAncestry{document.origin, document.lineage}.notes(),
                    .rows = *std::move(rows)};
}

StoreKinship store_kinship(const StoreImage& copy, const StoreImage& other) {
  const StoreAncestry own = StoreAncestry::of(copy), others = StoreAncestry::of(other);
  if (!others.exists() || (!copy.state.head.empty() && copy.state.head == other.state.head))
    return StoreKinship::includes;
  if (own.origin != others.origin) return StoreKinship::unrelated;
  return own.lineage.includes(others.lineage) ? StoreKinship::includes : StoreKinship::lacks_changes;
}

MergedStore merge_store_images(const std::string& name, StoreImage own, const StoreImage& other,
                               std::uint64_t generation, StoreSize room, const std::string& head) {
  StoreAncestry next = StoreAncestry::of(own, name, own.rows);
  const StoreAncestry others = StoreAncestry::of(other, name, other.rows);
  const bool is_missing = !next.exists();
  if (is_missing || next.origin == std::string(restored_origin) + others.origin) next.origin = others.origin;
  const bool is_related = next.origin == others.origin;
  const LineageEntries mine = entries_only_in(name, own, other), theirs = entries_only_in(name, other, own);
  Object superseded;
  if (is_related || next.origin.starts_with(restored_origin)) {
    Lineage::Merged merged =
        next.lineage.merge(mine, is_related ? others.lineage : Lineage(1), theirs, generation);
    if (is_missing) merged = {theirs, {}};
    const Object replaced = differing_entries(mine, merged.entries);
    std::vector<StoreRow> rows = combined_rows(name, own, other, replaced);
    const StoreSize size = size_of_rows(rows);
    const bool fits = size.keys <= room.keys && size.bytes <= room.bytes;
    superseded = fits ? std::move(merged.superseded) : differing_entries(theirs, mine);
    if (fits) own.rows = std::move(rows);
    // The standby is only presumed to be newer than a backup without a lineage, so the backup's values are kept too.
    if (fits && !is_related)
      std::ranges::copy_if(replaced, std::back_inserter(superseded),
                           [](const Member& each) { return !each.second.is_null(); });
    if (!is_related) next = {.origin = head};
  } else if (generation > 0 || next.origin.empty() || other.state.number > 0) {
    // Only a document is known to be older than a writer that has never gone back: it was away while etcd had the store.
    superseded = differing_entries(theirs, mine);
  }
  const std::uint64_t number = std::max(own.state.number, other.state.number) + 1;
  own.state = {size_of_rows(own.rows), number, head, number};
  own.notes = StoreAncestry{next.origin, next.lineage, number}.notes();
  return {std::move(own), std::move(superseded)};
}

Object lost_to(const std::string& name, const StoreImage& lost, const StoreImage& kept) {
  return differing_entries(entries_only_in(name, lost, kept), entries_only_in(name, kept, lost));
}

Result<void> keep_superseded_rows(const StateDir& state, const std::string& name, Object entries) {
  Object part;
  std::size_t bytes = 0;
  for (Member& entry : entries) {
    bytes += entry.first.size() + entry.second.to_json(2).size();
    part.push_back(std::move(entry));
    if (bytes < superseded_bytes_per_file) continue;
    if (auto kept = keep_superseded(state, "store-" + name, std::exchange(part, {})); !kept) return kept;
    bytes = 0;
  }
  return keep_superseded(state, "store-" + name, part);
}

}  // namespace p2p
