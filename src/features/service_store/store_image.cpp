#include "service_store/store_image.hpp"

#include <algorithm>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Result<void> apply_store_changes(StoreDatabase& database, const StoreCommit& commit, StoreSize expected) {
  return database.transact([&]() -> Result<void> {
    if (auto applied = database.apply(commit); !applied) return applied;
    const Result<StoreState> state = database.state();
    if (!state) return fail(state.error());
    if (state->size != expected)
      return fail(Errc::conflict, "the rows do not add up to the size of the store");
    return {};
  });
}

std::uint64_t number_in_page(const Value& value) {
  return static_cast<std::uint64_t>(std::clamp<std::int64_t>(value.as_int(), 0, INT64_MAX / 2));
}

StoreImage image_without_rows(const Value& page) {
  StoreImage image{.state = {.size = {number_in_page(page["keys"]), number_in_page(page["bytes"])},
                             .number = number_in_page(page["number"]),
                             .head = page["head"].as_string(),
                             .forgotten = number_in_page(page["forgotten"])},
                   .is_whole = page["whole"].as_bool()};
  for (const auto& [name, text] : page["notes"].as_object()) image.notes[name] = text.as_string();
  return image;
}

Error malformed_store_page() { return {Errc::parse_error, "the other coordinator's rows are malformed"}; }

}  // namespace

Result<StoreImage> StoreImage::read(StoreDatabase& database, std::optional<std::uint64_t> since) {
  StoreImage image;
  const Result<void> read = database.read([&]() -> Result<void> {
    const Result<StoreState> state = database.state();
    const Result<StoreNotes> notes = state ? database.notes() : fail(state.error());
    if (!notes) return fail(notes.error());
    image = {*state, *notes, !since || *since < state->forgotten || *since > state->number};
    Result<StorePage> all =
        database.changes_after({image.is_whole ? 0 : since.value_or(0)}, {INT32_MAX, SIZE_MAX});
    if (!all) return fail(all.error());
    image.rows = std::move(all->rows);
    return {};
  });
  if (!read) return fail(read.error());
  return image;
}

Result<void> StoreImage::save(StoreFolder& folder, const std::string& name, const std::string& head) && {
  StoreCommit commit{.number = state.number, .head = state.head, .rows = std::move(rows), .notes = notes};
  const auto fill = [&](StoreDatabase& each) { return apply_store_changes(each, commit, state.size); };
  if (is_whole) {
    commit.clears = true;
    commit.forgotten = state.forgotten;
    return folder.rebuild(name, fill);
  }
  const Result<StoreDatabase*> database = folder.open(name);
  if (!database) return fail(database.error());
  commit.previous_head = head;
  if (auto applied = fill(**database); !applied || head != state.head) return applied;
  return (*database)->sync();  // SQLite syncs only if something changes
}

Value StoreImage::page(std::size_t offset) const {
  Array sent;
  std::size_t next = offset;
  for (std::size_t bytes = 0; next < rows.size() && sent.size() < page_limit.keys && bytes < page_limit.bytes;
       ++next) {
    const StoreRow& row = rows[next];
    sent.push_back(Value::array({row.key, row.version, row.value, row.number}));
    bytes += row.key.size() + row.version.size() + row.value.size();
  }
  Value texts = Value::object();
  if (offset == 0)
    for (const auto& [name, text] : notes) texts.set(name, text);
  Value message{{"number", state.number},  {"head", state.head},        {"forgotten", state.forgotten},
                {"keys", state.size.keys}, {"bytes", state.size.bytes}, {"whole", is_whole},
                {"notes", texts},          {"offset", offset},          {"last", next >= rows.size()}};
  message.set("rows", std::move(sent));
  return message;
}

Result<bool> StorePages::add(const Value& page) try {
  const StoreImage described = image_without_rows(page);
  if (image.rows.empty()) image = described;
  const bool is_last = page["last"].as_bool();
  if (described.state != image.state || described.is_whole != image.is_whole ||
      number_in_page(page["offset"]) != image.rows.size() || (!is_last && page["rows"].size() == 0))
    return fail(malformed_store_page());
  for (const Value& sent : page["rows"].as_array()) {
    StoreRow row{sent[0].as_string(), sent[1].as_string(), sent[2].as_string(), number_in_page(sent[3])};
    bytes += row.key.size() + row.version.size() + row.value.size() + sizeof(StoreRow);
    if (bytes > all_stores_size_limit.bytes || row.number > image.state.number ||
        (row.exists() && !json::parse(row.value, {.values = SIZE_MAX}, json::no_levels)))
      return fail(malformed_store_page());
    image.rows.push_back(std::move(row));
  }
  return is_last;
} catch (const Error&) {
  return fail(malformed_store_page());
}

}  // namespace p2p
