#include "service_store/store_document.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

struct StoredEntry {
  std::string version{};
  Value value{};  ///< the service's own JSON
};

template <>
struct MemberCodec<StoredEntry> {
  static constexpr const char* schema = R"({"type": "array"})";
  static Result<StoredEntry> read(const Value& pair) {
    if (!pair.is_array() || pair.size() != 2 || !pair[0].is_string() || pair[0].as_string().empty())
      return fail(Errc::parse_error, "expected a version and a value");
    return StoredEntry{pair[0].as_string(), pair[1]};
  }
  static Value write(const StoredEntry& entry) {
    Array pair(2);
    pair[0] = entry.version;
    pair[1] = entry.value;
    return pair;
  }
};

namespace {

constexpr json::Limits store_limits{.values = max_store_bytes};

struct StoreContent {
  int format = 1;
  /// Not a RowMap: a service would take a skipped entry for absent, and overwrite it.
  std::map<std::string, StoredEntry> entries{};
  UnknownMembers unknown{};
  static const DocumentType document;
};
constexpr std::array store_content_fields{field<&StoreContent::format>("format").required().range(1, 1),
                                          field<&StoreContent::entries>("entries").required()};
constinit const DocumentType StoreContent::document = document_type<StoreContent>(store_content_fields);

class DocumentRows final : public StoreRows {
 public:
  static std::optional<DocumentRows> parse(std::string_view text) {
    const Result<Value> document = json::parse(text, store_limits, 3);
    DocumentRows all;
    if (!document || !decode_document(StoreContent::document, DocumentForm::stored, *document, &all.content_))
      return {};
    return all;
  }

  [[nodiscard]] std::size_t size() const { return content_.entries.size(); }
  /// The usual store is written directly, because the codec would copy every entry for each commit.
  [[nodiscard]] std::string text() {
    return content_.unknown.empty() ? store_document_of(*this).value() : json::dump(to_stored(content_));
  }
  /// Only writes need it. One less without entries, because the last entry has no comma.
  void count_bytes() { bytes_ = text().size() - (size() == 0 ? 1 : 0); }

  Result<StoreState> state() override { return StoreState{{size(), bytes_}}; }
  Result<StoreRow> find(const std::string& key) override {
    const auto found = content_.entries.find(key);
    if (found == content_.entries.end()) return StoreRow{key};
    return StoreRow{key, found->second.version, json::dump(found->second.value)};
  }
  Result<void> visit(const std::string& first, bool with_values, const Visitor& visitor) override {
    for (auto at = content_.entries.lower_bound(first); at != content_.entries.end(); ++at)
      if (!visitor({at->first, at->second.version, with_values ? json::dump(at->second.value) : ""})) break;
    return {};
  }

  void apply(const StoreCommit& commit) {
    if (commit.clears) content_ = {};
    for (const StoreRow& row : commit.rows) {
      if (row.exists())
        content_.entries[row.key] = {row.version, stored_value(row)};
      else
        content_.entries.erase(row.key);
    }
  }

 private:
  StoreContent content_;
  std::size_t bytes_ = 0;
};

}  // namespace

StoreRound apply_to_store(std::string_view text, std::span<const StoreRequest> requests,
                          std::size_t other_bytes) {
  std::optional<DocumentRows> parsed = DocumentRows::parse(text);
  const auto first_served =
      parsed ? requests.begin() : std::ranges::find_if(requests, &StoreRequest::empties_store);
  DocumentRows rows = std::move(parsed).value_or(DocumentRows());
  if (std::ranges::any_of(requests, &StoreRequest::is_write)) rows.count_bytes();
  StoreRound round = plan_store_round(rows, {first_served, requests.end()},
                                      {.others = {.bytes = other_bytes}, .is_document = true})
                         .value();
  for (const StoreRequest& refused : std::span(requests.begin(), first_served))
    round.results.emplace(round.results.begin(), fail(damaged_store(refused.store)));
  if (const std::optional<StoreCommit> commit = std::exchange(round.commit, {})) {
    rows.apply(*commit);
    round.text = rows.text();
  }
  if (round.text == text) round.text.reset();
  return round;
}

std::optional<std::size_t> count_store_keys(std::string_view text) {
  return DocumentRows::parse(text).transform(&DocumentRows::size);
}

std::optional<std::vector<StoreRow>> rows_of_store_document(std::string_view text) {
  std::optional<DocumentRows> document = DocumentRows::parse(text);
  std::vector<StoreRow> rows;
  const auto keep = [&](StoreRow row) {
    rows.push_back(std::move(row));
    return true;
  };
  if (!document || !document->visit("", true, keep)) return {};
  return rows;
}

std::string store_document_entry(const StoreRow& row) {
  if (!row.exists()) return {};
  return fmt::format("{}:[{},{}],", json::dump(row.key), json::dump(row.version), row.value);
}

Result<std::string> store_document_of(StoreRows& rows) {
  std::string text(empty_store.substr(0, empty_store.size() - 2));
  const Result<void> visited = rows.visit("", true, [&](const StoreRow& row) {
    text += store_document_entry(row);
    return true;
  });
  if (!visited) return fail(visited.error());
  if (text.ends_with(',')) text.pop_back();
  return std::move(text) + "}}";
}

Error damaged_store(const std::string& name) {
  return {Errc::unavailable,
          fmt::format("the store of {0} (stores/{0}.json in the state directory) is damaged, or a newer "
                      "release wrote it; restore a backup, or empty it with `p2p_admin store rm {0}`",
                      name),
          Value{{"reason", "store_damaged"}, {"sent", false}}};
}

}  // namespace p2p
