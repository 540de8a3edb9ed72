#include "tests/simulation/store/saved_stores.hpp"

#include "base/json/json.hpp"
#include "database/store_database.hpp"
#include "service_store/store_document.hpp"

namespace p2p::sim {
namespace {

constexpr std::string_view stores_prefix = "state/stores/";

/// Opening a database may change its files, so this uses a disk of its own.
std::vector<StoreRow> rows_of_database(const Disk::Image& image, const std::string& store) {
  const std::string file = store + ".db";
  Disk::Image files;
  for (const std::string& name : {file, file + "-wal"})
    if (const auto found = image.find(std::string(stores_prefix) + name); found != image.end())
      files.emplace(name, found->second);
  const Disk scratch;
  scratch.restore(files);
  return StoreDatabase::open(scratch.path() / file).value().rows_after("").value().rows;
}

}  // namespace

SavedStores saved_stores(const Disk::Image& image) {
  SavedStores saved;
  for (const auto& [name, entry] : image) {
    if (!name.starts_with(stores_prefix) || !name.ends_with(".json")) continue;
    const std::string store = std::filesystem::path(name).stem();
    const std::optional<std::vector<StoreRow>> rows = entry.content == converted_store
                                                          ? rows_of_database(image, store)
                                                          : rows_of_store_document(entry.content);
    if (!rows) throw std::runtime_error(name + " is damaged");
    for (const StoreRow& row : *rows) saved[{store, row.key}] = std::stoll(row.value);
  }
  return saved;
}

std::set<std::pair<std::string, Content>> superseded_entries(const Disk::Image& image) {
  std::set<std::pair<std::string, Content>> entries;
  for (const auto& [name, entry] : image) {
    if (!name.starts_with("state/superseded/store-")) continue;
    const Value document = json::parse(entry.content).value();
    for (const auto& [key, value] : document["entries"].as_object())
      entries.emplace(key, value.is_null() ? Content() : value[1].as_int());
  }
  return entries;
}

}  // namespace p2p::sim
