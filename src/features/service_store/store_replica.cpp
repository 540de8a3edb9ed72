#include "service_store/store_replica.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "fleet/table_rows.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr const char* store_lineage_folder = "store-lineage";

std::string store_lineage_file(const std::string& name) {
  return fmt::format("{}/{}.json", store_lineage_folder, name);
}
std::string store_key_noun(const std::string& name) { return "store " + name + " key"; }
std::string store_hash(std::string_view text) { return hex(as_text(sha256(text))); }

/// An entry of the lineage's file; with `text`, a message between coordinators. Each text gets a new one, so unknown
/// members are ignored.
struct StoredLineage {
  std::string origin{}, lineage{}, text{};
  static const DocumentType document;
};
constexpr std::array stored_lineage_fields{field<&StoredLineage::origin>("origin").required(),
                                           field<&StoredLineage::lineage>("lineage").required(),
                                           field<&StoredLineage::text>("text").not_stored()};
constinit const DocumentType StoredLineage::document = document_type<StoredLineage>(stored_lineage_fields);

bool take_lineage(StoreReplica& replica, const StoredLineage& stored) {
  Result<Lineage> lineage = Lineage::parse(stored.lineage);
  if (!lineage) return false;
  replica.origin = stored.origin;
  replica.lineage = *std::move(lineage);
  return true;
}

/// Null if the text with this hash was written without one.
Value saved_lineage(const StateDir& state, const std::string& name, const std::string& hash) {
  const Result<Secret> text = state.read(store_lineage_file(name));
  return text ? json::parse(text->reveal()).value_or(Value())[hash] : Value();
}

LineageEntries entries_of_store(const std::string& name, const std::string& text) {
  const std::string noun = store_key_noun(name);
  const TableRows kinds[] = {{.member = "entries", .noun = noun}};
  return entries_of_table(text, kinds);
}

std::string store_with_entries(const std::string& name, const std::string& text,
                               const LineageEntries& entries) {
  const std::string noun = store_key_noun(name);
  const TableRows kinds[] = {{.member = "entries", .noun = noun}};
  return table_with_entries(text, kinds, entries);
}

/// The merge of the standby's replica into the writer's. Each step returns the entries that are superseded.
struct ReplicaMerge {
  const std::string& name;
  StoreReplica& writer;
  const StoreReplica& standby;
  std::uint64_t generation;
  std::size_t room;

  /// Both replicas have the same origin, so their lineages say who has changed a key since they parted:
  ///
  /// 1. A backup is taken, with a = 1 and b = 1.
  /// 2. A service sets a = 2 and b = 2, and the standby replicates that.
  /// 3. The writer is restored while the standby is off, and the service sets b = 3.
  /// 4. The standby returns. The result is a = 2 and b = 3, and b = 2 is superseded.
  [[nodiscard]] Object merge_by_lineage() const {
    Lineage::Merged merged = merge_entries(standby.lineage);
    const std::string text = store_with_entries(name, writer.text, merged.entries);
    if (text.size() > room) return lost_to(name, standby, writer);
    writer = writer.with_text(text);
    return std::move(merged.superseded);
  }

  /// 1. Release 1.3.0 takes a backup with a = 1. It records no lineage, so the backup does not say how old it is.
  /// 2. The backup is restored, and the standby returns with a = 2.
  /// 3. The standby is presumed to be newer, so a = 2 wins, unless the key has been written since the restore.
  /// 4. That is only a presumption, so the backup's a = 1 is kept as superseded.
  [[nodiscard]] Object merge_into_backup_without_lineage() const {
    const LineageEntries backup = entries_of_store(name, writer.text);
    Lineage::Merged merged = merge_entries(Lineage(1));
    const std::string text = store_with_entries(name, writer.text, merged.entries);
    if (text.size() > room) return lost_to(name, standby, writer);
    writer = StoreReplica(text);
    for (Member& replaced : differing_entries(backup, merged.entries))
      if (!replaced.second.is_null()) merged.superseded.push_back(std::move(replaced));
    return std::move(merged.superseded);
  }

  /// The replicas have different origins, so nothing orders their changes, and the writer's stays as it is:
  ///
  /// 1. The standby is off while three coordinators write the store through etcd, which records no lineage.
  /// 2. The third coordinator is removed, and the standby returns. Its replica is merely outdated, so nothing is reported.
  ///
  /// But if the writer has been restored, or has lost the store and begun it anew, the standby may have the only replica of
  /// confirmed writes. Then all that differs is superseded.
  [[nodiscard]] Object keep_writers_replica() const {
    const bool has_gone_back = generation > 0, has_begun_anew = writer.origin.empty();
    if (has_gone_back || has_begun_anew) return lost_to(name, standby, writer);
    return {};
  }

  [[nodiscard]] Lineage::Merged merge_entries(const Lineage& of_standby) const {
    return writer.lineage.merge(entries_of_store(name, writer.text), of_standby,
                                entries_of_store(name, standby.text), generation);
  }
};

}  // namespace

StoreReplica::StoreReplica() : StoreReplica(empty_store) { origin.clear(); }

StoreReplica::StoreReplica(std::string_view content)
    : text(content),
      hash(store_hash(content)),
      keys(is_marker() ? 0 : count_store_keys(content)),
      origin(hash) {}

StoreReplica StoreReplica::with_text(std::string_view content) const {
  StoreReplica next(content);
  next.origin = origin;
  next.lineage = lineage;
  return next;
}

void StoreReplica::mark_as_restored() {
  if (origin == hash && !lineage.is_recorded()) origin.insert(0, restored_origin);
}

Value StoreReplica::message() const { return to_response(StoredLineage{origin, lineage.text(), text}); }

Result<StoreReplica> StoreReplica::read_message(const Value& message) {
  if (const auto sent = from_response<StoredLineage>(message); sent && sent->text.size() <= max_store_bytes)
    if (StoreReplica replica(sent->text);
        replica.keys && !replica.is_marker() && take_lineage(replica, *sent))
      return replica;
  return fail(Errc::invalid_request, "store: the other coordinator's copy is malformed");
}

std::string StoreReplica::mark() const {
  return fmt::format("{} {:.16} {}", hash, origin, lineage.version());
}

bool StoreReplica::includes(const StoreReplica& other) const {
  if (!other.keys) return true;
  return origin == other.origin ? lineage.includes(other.lineage) : text == other.text;
}

void StoreReplica::record(const Lineage::Change& change, const std::string& name,
                          std::span<const std::string> written) {
  LineageEntries changed;
  for (const std::string& key : written) changed[store_key_noun(name) + ' ' + key].content = "written";
  lineage.record(change, {}, changed);
  if (std::ranges::count(written, "") > 0) lineage.shorten(0);
}

Object StoreReplica::merge(const std::string& name, const StoreReplica& other, std::uint64_t generation,
                           std::size_t room) {
  // The writer has lost this store, or was restored to a time before it.
  const bool exists = !origin.empty() || lineage.is_recorded();
  if (!exists && other.text.size() <= room) *this = other;
  // The standby's lineage begins with the very text of the backup, so the order is known after all.
  if (origin == std::string(restored_origin) + other.origin) origin = other.origin;
  if (includes(other)) return {};

  const ReplicaMerge steps{name, *this, other, generation, room};
  if (origin == other.origin) return steps.merge_by_lineage();
  if (origin.starts_with(restored_origin)) return steps.merge_into_backup_without_lineage();
  return steps.keep_writers_replica();
}

Object lost_to(const std::string& name, const StoreReplica& lost, const StoreReplica& kept) {
  return differing_entries(entries_of_store(name, lost.text), entries_of_store(name, kept.text));
}

std::string store_file(const std::string& name) { return "stores/" + name + ".json"; }

bool predates_store_lineages(const StateDir& state) {
  std::error_code ignored;
  return !std::filesystem::exists(state.path() / store_lineage_folder, ignored);
}

StoreReplica read_store_replica(const StateDir& state, const std::string& name) {
  const Result<Secret> text = state.read(store_file(name));
  const bool is_usable = text && !text->reveal().empty() && text->reveal().size() <= max_store_bytes;
  StoreReplica replica(is_usable ? text->reveal() : truncated_store);
  if (const auto saved = from_response<StoredLineage>(saved_lineage(state, name, replica.hash)))
    take_lineage(replica, *saved);
  return replica;
}

Result<void> write_store_replica(const StateDir& state, const std::string& name,
                                 const StoreReplica& replica) {
  if (replica.origin != replica.hash || replica.lineage.is_recorded()) {
    Value lineages;
    if (const Result<Secret> old = state.read(store_file(name))) {
      const std::string hash = store_hash(old->reveal());
      lineages.set(hash, saved_lineage(state, name, hash));
    }
    lineages.set(replica.hash, to_stored(StoredLineage{replica.origin, replica.lineage.text()}));
    if (auto written = state.write(store_lineage_file(name), json::dump(lineages)); !written) return written;
  } else {
    if (const auto folder = state.directory(store_lineage_folder); !folder) return fail(folder.error());
    std::error_code ignored;  // it describes no other text
    std::filesystem::remove(state.path() / store_lineage_file(name), ignored);
  }
  return state.write(store_file(name), replica.text);
}

}  // namespace p2p
