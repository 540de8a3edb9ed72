#include "service_store/store_responses.hpp"

#include <algorithm>

#include "model/documents/fields.hpp"
#include "service_store/store_document.hpp"

namespace p2p {

std::size_t StoreSummary::max_bytes() const {
  return is_converted ? store_size_limit.bytes : max_store_bytes;
}

std::optional<std::size_t> StoreSummary::used_percent() const {
  if (!keys) return std::nullopt;
  return std::max(100 * bytes / max_bytes(), 100 * *keys / store_size_limit.keys);
}

constexpr std::array store_summary_fields{
    field<&StoreSummary::service>("service"),
    field<&StoreSummary::keys>("keys"),
    field<&StoreSummary::bytes>("bytes"),
    computed<&StoreSummary::status>("status").one_of("ok|damaged"),
    computed<&StoreSummary::max_bytes>("max_bytes", "The limit of `bytes`"),
    computed<&StoreSummary::used_percent>("used_percent",
                                          "Of the limit on bytes or on keys, whichever is nearer")};
constinit const DocumentType StoreSummary::document = document_type<StoreSummary>(store_summary_fields);

constexpr std::array store_list_fields{field<&StoreList::stores>("stores")};
constinit const DocumentType StoreList::document =
    document_type<StoreList>(store_list_fields, {.response_name = "Stores"});

constexpr std::array store_lag_fields{
    field<&StoreLag::is_tracked>(
        "tracked", "True on the writer, and on other coordinators that have stores, if all are converted"),
    field<&StoreLag::lag>(
        "lag_ms",
        "This node's files have all writes that were confirmed at least that long ago; null if unknown")};
constinit const DocumentType StoreLag::document =
    document_type<StoreLag>(store_lag_fields, {.response_name = "StoreLag"});

constexpr std::array store_key_fields{
    field<&StoreKeyRow::key>("key"), field<&StoreKeyRow::version>("version"),
    field<&StoreKeyRow::bytes>("bytes"),
    field<&StoreKeyRow::value>("value", "Any JSON; not in lists of keys").omit_empty()};
constinit const DocumentType StoreKeyRow::document = document_type<StoreKeyRow>(store_key_fields);

constexpr std::array store_key_list_fields{
    field<&StoreKeyList::service>("service"), field<&StoreKeyList::entries>("entries"),
    field<&StoreKeyList::next>("next", "The `after` of the next page; absent on the last one").omit_empty()};
constinit const DocumentType StoreKeyList::document =
    document_type<StoreKeyList>(store_key_list_fields, {.response_name = "StoreEntries"});

constexpr std::array store_removal_fields{field<&StoreRemoval::service>("service"),
                                          field<&StoreRemoval::removed>("removed", "How many keys")};
constinit const DocumentType StoreRemoval::document =
    document_type<StoreRemoval>(store_removal_fields, {.response_name = "StoreRemoval"});

}  // namespace p2p
