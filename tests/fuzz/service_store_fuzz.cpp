// A store's document, and on the next line a request of another node: what is written can be read again, and a
// database gives the same result.
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "database/store_database.hpp"
#include "service_store/store_document.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size),
      text = input.substr(0, input.find('\n'));
  auto request =
      p2p::StoreRequest::read_message(p2p::json::parse(input.substr(text.size())).value_or(p2p::Value()))
          .value_or(p2p::StoreRequest{.verb = p2p::StoreRequest::Verb::show});
  request.new_version = "new";
  const p2p::StoreRound round = p2p::apply_to_store(text, std::span(&request, 1), 0);
  if (round.text && !p2p::count_store_keys(*round.text)) std::abort();
  const auto rows = p2p::rows_of_store_document(text);
  if (!rows || size > p2p::max_store_bytes / 8) return 0;  // their limits differ
  static p2p::StoreDatabase database = p2p::StoreDatabase::in_memory().value();
  if (!database.apply({.number = 1, .clears = true, .rows = *rows})) std::abort();
  const auto result = p2p::commit_store_round(database, std::span(&request, 1), {}).value().results.at(0);
  if (result.value_or("error") != round.results.at(0).value_or("error") || !database.check()) std::abort();
  return 0;
}
