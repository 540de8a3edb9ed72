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
struct StoreDescent {
  std::string origin{}, lineage{}, text{};
  static const DocumentType document;
};
constexpr std::array store_descent_fields{field<&StoreDescent::origin>("origin").required(),
                                          field<&StoreDescent::lineage>("lineage").required(),
                                          field<&StoreDescent::text>("text").not_stored()};
constinit const DocumentType StoreDescent::document = document_type<StoreDescent>(store_descent_fields);

bool take_descent(StoreCopy& copy, const StoreDescent& descent) {
  Result<Lineage> lineage = Lineage::parse(descent.lineage);
  if (!lineage) return false;
  copy.origin = descent.origin;
  copy.lineage = *std::move(lineage);
  return true;
}

/// Null if the text with this hash was written without one.
Value saved_descent(const StateDir& state, const std::string& name, const std::string& hash) {
  const Result<Secret> text = state.read(store_lineage_file(name));
  return text ? json::parse(text->reveal()).value_or(Value())[hash] : Value();
}

}  // namespace

StoreCopy::StoreCopy() : StoreCopy(empty_store) { origin.clear(); }

StoreCopy::StoreCopy(std::string_view content)
    : text(content),
      hash(store_hash(content)),
      keys(is_marker() ? 0 : count_store_keys(content)),
      origin(hash) {}

StoreCopy StoreCopy::with_text(std::string_view content) const {
  StoreCopy next(content);
  next.origin = origin;
  next.lineage = lineage;
  return next;
}

void StoreCopy::mark_as_restored() {
  if (origin == hash && !lineage.is_recorded()) origin.insert(0, restored_origin);
}

Value StoreCopy::message() const { return to_response(StoreDescent{origin, lineage.text(), text}); }

Result<StoreCopy> StoreCopy::read_message(const Value& message) {
  if (const auto sent = from_response<StoreDescent>(message); sent && sent->text.size() <= max_store_bytes)
    if (StoreCopy copy(sent->text); copy.keys && !copy.is_marker() && take_descent(copy, *sent)) return copy;
  return fail(Errc::invalid_request, "store: the other coordinator's copy is malformed");
}

std::string StoreCopy::mark() const { return fmt::format("{} {:.16} {}", hash, origin, lineage.version()); }

bool StoreCopy::includes(const StoreCopy& other) const {
  if (!other.keys) return true;
  return origin == other.origin ? lineage.includes(other.lineage) : text == other.text;
}

void StoreCopy::record(const Lineage::Change& change, const std::string& name,
                       std::span<const std::string> written) {
  LineageEntries changed;
  for (const std::string& key : written) changed[store_key_noun(name) + ' ' + key].content = "written";
  lineage.record(change, {}, changed);
  if (std::ranges::count(written, "") > 0) lineage.shorten(0);
}

Object StoreCopy::merge(const std::string& name, const StoreCopy& other, std::uint64_t generation,
                        std::size_t room) {
  const bool exists = !origin.empty() || lineage.is_recorded();
  if (!exists && other.text.size() <= room) *this = other;
  if (origin == std::string(restored_origin) + other.origin) origin = other.origin;
  if (includes(other)) return {};
  const std::string noun = store_key_noun(name);
  const TableRows kinds[] = {{.member = "entries", .noun = noun}};
  const LineageEntries own = entries_of_table(text, kinds), others = entries_of_table(other.text, kinds);
  const bool is_related = origin == other.origin;
  // A writer that has never gone back, and has not begun the store anew, has the newer copy.
  if (!is_related && !origin.starts_with(restored_origin))
    return generation == 0 && !origin.empty() ? Object() : differing_entries(others, own);
  Lineage::Merged merged = lineage.merge(own, is_related ? other.lineage : Lineage(1), others, generation);
  const std::string whole = table_with_entries(text, kinds, merged.entries);
  if (whole.size() > room) return differing_entries(others, own);
  *this = is_related ? with_text(whole) : StoreCopy(whole);
  // The standby is only presumed to be newer than such a backup, so the backup's values are kept too.
  for (Member& replaced : is_related ? Object() : differing_entries(own, merged.entries))
    if (!replaced.second.is_null()) merged.superseded.push_back(std::move(replaced));
  return std::move(merged.superseded);
}

Object lost_to(const std::string& name, const StoreCopy& lost, const StoreCopy& kept) {
  const std::string noun = store_key_noun(name);
  const TableRows kinds[] = {{.member = "entries", .noun = noun}};
  return differing_entries(entries_of_table(lost.text, kinds), entries_of_table(kept.text, kinds));
}

std::string store_file(const std::string& name) { return "stores/" + name + ".json"; }

bool predates_store_lineages(const StateDir& state) {
  std::error_code ignored;
  return !std::filesystem::exists(state.path() / store_lineage_folder, ignored);
}

StoreCopy read_store_copy(const StateDir& state, const std::string& name) {
  const Result<Secret> text = state.read(store_file(name));
  const bool is_usable = text && !text->reveal().empty() && text->reveal().size() <= max_store_bytes;
  StoreCopy copy(is_usable ? text->reveal() : truncated_store);
  if (const auto saved = from_response<StoreDescent>(saved_descent(state, name, copy.hash)))
    take_descent(copy, *saved);
  return copy;
}

Result<void> write_store_copy(const StateDir& state, const std::string& name, const StoreCopy& copy) {
  if (copy.origin != copy.hash || copy.lineage.is_recorded()) {
    Value descents;
    if (const Result<Secret> old = state.read(store_file(name))) {
      const std::string hash = store_hash(old->reveal());
      descents.set(hash, saved_descent(state, name, hash));
    }
    descents.set(copy.hash, to_stored(StoreDescent{copy.origin, copy.lineage.text()}));
    if (auto written = state.write(store_lineage_file(name), json::dump(descents)); !written) return written;
  } else {
    if (const auto folder = state.directory(store_lineage_folder); !folder) return fail(folder.error());
    std::error_code ignored;  // it describes no other text
    std::filesystem::remove(state.path() / store_lineage_file(name), ignored);
  }
  return state.write(store_file(name), copy.text);
}

}  // namespace p2p
