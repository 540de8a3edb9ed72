// The document that holds a store until it is converted to a database. It needs no SQLite.
//
//   {"format": 1, "entries": {"KEY": ["VERSION", VALUE]}}
//
// No I/O. Threads: any.
#pragma once

#include "service_store/store_round.hpp"

namespace p2p {

/// Each commit reads and writes a whole document, and every coordinator has all of them in memory.
inline constexpr std::size_t max_store_bytes = std::size_t{256} << 10,
                             max_bytes_of_stores = std::size_t{16} << 20;
inline constexpr std::string_view empty_store = R"({"format":1,"entries":{}})";

/// Applies all requests in their order. `other_bytes`: the size of all other stores.
[[nodiscard]] StoreRound apply_to_store(std::string_view text, std::span<const StoreRequest> requests,
                                        std::size_t other_bytes);
/// None if the text is damaged, or has a newer format.
[[nodiscard]] std::optional<std::size_t> count_store_keys(std::string_view text);
[[nodiscard]] Error damaged_store(const std::string& name);
/// By key, with the number 0. None as for `count_store_keys`.
[[nodiscard]] std::optional<std::vector<StoreRow>> rows_of_store_document(std::string_view text);
/// With its comma; empty for a deleted key.
[[nodiscard]] std::string store_document_entry(const StoreRow& row);
/// Whatever its size.
[[nodiscard]] Result<std::string> store_document_of(StoreRows& rows);

}  // namespace p2p
