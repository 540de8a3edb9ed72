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

struct DatabaseLineage {
  std::string origin{};  // as in StoreReplica
  Lineage lineage{0};
  std::uint64_t number = 0;               // of the last commit that `lineage` has
  std::uint64_t run = 1, generation = 0;  // of later commits; 1 until a writer without etcd has begun one

  [[nodiscard]] bool exists() const { return !origin.empty() || lineage.is_recorded(); }
  [[nodiscard]] StoreNotes notes() const {
    return {{"origin", '=' + origin},  // a note cannot be empty
            {"lineage", lineage.text()},
            {"run", fmt::format("{} {} {}", run, generation, number)}};
  }

  static DatabaseLineage noted_in(const StoreImage& image) {
    StoreNotes notes = image.notes;
    DatabaseLineage noted;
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
  static DatabaseLineage of(const StoreImage& image, const std::string& name = {},
                            std::span<const StoreRow> rows = {}) {
    DatabaseLineage next = noted_in(image);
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

/// The merge of the standby's image into the writer's. Each step returns the entries that are superseded.
class ImageMerge {
 public:
  ImageMerge(const std::string& name, StoreImage& writer, const StoreImage& standby, StoreSize room)
      : name_(name),
        writer_(writer),
        standby_(standby),
        room_(room),
        writers_(entries_only_in(name, writer, standby)),
        standbys_(entries_only_in(name, standby, writer)) {}

  [[nodiscard]] Lineage::Merged merge_entries(Lineage& of_writer, const Lineage& of_standby,
                                              std::uint64_t generation) const {
    return of_writer.merge(writers_, of_standby, standbys_, generation);
  }

  [[nodiscard]] Object take_standbys_image() { return take({standbys_, {}}); }

  [[nodiscard]] Object take(Lineage::Merged merged) {
    std::vector<StoreRow> rows =
        combined_rows(name_, writer_, standby_, differing_entries(writers_, merged.entries));
    const StoreSize size = size_of_rows(rows);
    if (size.keys > room_.keys || size.bytes > room_.bytes) return supersede_standbys_image();
    writer_.rows = std::move(rows);
    return std::move(merged.superseded);
  }

  [[nodiscard]] Object take_and_keep_replaced(Lineage::Merged merged) {
    for (Member& replaced : differing_entries(writers_, merged.entries))
      if (!replaced.second.is_null()) merged.superseded.push_back(std::move(replaced));
    return take(std::move(merged));
  }

  [[nodiscard]] Object supersede_standbys_image() const { return differing_entries(standbys_, writers_); }

 private:
  const std::string& name_;
  StoreImage& writer_;
  const StoreImage& standby_;
  const StoreSize room_;
  const LineageEntries writers_, standbys_;  // the entries that only this side has
};

}  // namespace

Result<void> begin_store_run(StoreDatabase& database, const std::string& name,
                             const Lineage::Change& change) {
  const Result<std::string> run = database.note("run");
  if (!run) return fail(run.error());
  if (run->starts_with(fmt::format("{} {} ", change.run, change.generation))) return {};
  const Result<StoreNotes> notes = database.notes();
  if (!notes) return fail(notes.error());
  StoreImage image{.notes = *notes};
  StoreCursor cursor{DatabaseLineage::noted_in(image).number};
  for (bool is_last = false; !is_last;) {
    const Result<StorePage> page = database.changes_after(cursor);
    if (!page) return fail(page.error());
    for (const StoreRow& row : page->rows) image.rows.push_back({.key = row.key, .number = row.number});
    if (!image.rows.empty()) cursor = {image.rows.back().number, image.rows.back().key};
    image.state = page->state;
    is_last = page->is_last;
  }
  DatabaseLineage next = DatabaseLineage::of(image, name, image.rows);
  next.number = image.state.number;
  next.run = change.run;
  next.generation = change.generation;
  return database.set_notes(next.notes(), StoreDatabase::Sync::now);
}

Result<void> inherit_store_lineage(StoreDatabase& database, const StoreReplica& document) {
  const Result<StoreState> state = database.state();
  if (!state) return fail(state.error());
  // All damaged documents have the same hash, so the head is the origin. Otherwise unrelated stores would look related.
  const std::string& origin =
      document.origin == StoreReplica(truncated_store).hash ? state->head : document.origin;
  return database.set_notes(DatabaseLineage{origin, document.lineage, state->number}.notes(),
                            StoreDatabase::Sync::now);
}

Result<StoreImage> image_of_document(const std::string& name, const StoreReplica& document) {
  std::optional<std::vector<StoreRow>> rows = rows_of_store_document(document.text);
  if (!rows) return fail(damaged_store(name));
  return StoreImage{.state = {.size = size_of_rows(*rows)},
                    .notes = DatabaseLineage{document.origin, document.lineage}.notes(),
                    .rows = *std::move(rows)};
}

LineageOrder compare_lineages(const StoreImage& replica, const StoreImage& other) {
  const DatabaseLineage own = DatabaseLineage::of(replica), others = DatabaseLineage::of(other);
  if (!others.exists() || (!replica.state.head.empty() && replica.state.head == other.state.head))
    return LineageOrder::includes;
  if (own.origin != others.origin) return LineageOrder::unrelated;
  return own.lineage.includes(others.lineage) ? LineageOrder::includes : LineageOrder::lacks_changes;
}

/// ReplicaMerge in store_replica.cpp has a scenario for each of the three cases:
///
/// 1. Both have the same origin, and are merged by their lineages. A writer that lacks the store takes the standby's image.
/// 2. The writer's is a backup without a lineage. The standby wins, and the values that it replaces are kept as superseded.
/// 3. Otherwise the writer's image stays, and the standby's differences are superseded. They are only dropped if the standby has an
///    unconverted document, and the writer has neither been restored nor begun the store anew.
MergedStore merge_store_images(const std::string& name, StoreImage own, const StoreImage& other,
                               std::uint64_t generation, StoreSize room, const std::string& head) {
  DatabaseLineage next = DatabaseLineage::of(own, name, own.rows);
  const DatabaseLineage others = DatabaseLineage::of(other, name, other.rows);
  const bool is_missing = !next.exists();
  if (is_missing || next.origin == std::string(restored_origin) + others.origin) next.origin = others.origin;

  // Only a document is known to be older than a writer that has never gone back: it was away while etcd had the store.
  const bool is_standby_outdated = generation == 0 && !next.origin.empty() && other.state.number == 0;

  ImageMerge steps(name, own, other, room);
  Object superseded;
  if (next.origin == others.origin) {
    Lineage::Merged merged = steps.merge_entries(next.lineage, others.lineage, generation);
    superseded = is_missing ? steps.take_standbys_image() : steps.take(std::move(merged));
  } else if (next.origin.starts_with(restored_origin)) {
    superseded = steps.take_and_keep_replaced(steps.merge_entries(next.lineage, Lineage(1), generation));
    next = {.origin = head};
  } else if (!is_standby_outdated) {
    superseded = steps.supersede_standbys_image();
  }

  const std::uint64_t number = std::max(own.state.number, other.state.number) + 1;
  own.state = {size_of_rows(own.rows), number, head, number};
  own.notes = DatabaseLineage{next.origin, next.lineage, number}.notes();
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
