#include "service_store/store_survey.hpp"

#include <fmt/format.h>

#include "service_store/store_conversion.hpp"

namespace p2p {
namespace {

/// The last percent of a database is less than two of the largest values.
constexpr std::size_t nearly_full_percent = 80, full_percent = 99;

struct StoreUse {
  std::size_t percent = 0;
  std::string text;
};

StoreUse use_of_databases(StoreSize size, StoreSize limit) {
  const std::size_t of_keys = 100 * size.keys / limit.keys, of_bytes = 100 * size.bytes / limit.bytes;
  if (of_keys > of_bytes) return {of_keys, fmt::format("{}% of {} keys; delete keys", of_keys, limit.keys)};
  return {of_bytes, fmt::format("{}% of {} MiB; delete keys, or store less", of_bytes, limit.bytes >> 20U)};
}

StoreUse use_of_documents(std::size_t bytes, std::size_t limit, std::string_view limit_text) {
  const std::size_t percent = 100 * bytes / limit;
  return {percent, fmt::format("{}% of {}; delete keys, or finish the upgrade of all coordinators, which "
                               "raises the limit",
                               percent, limit_text)};
}

Result<StoreSize> size_of_store(const std::string& name, const StoreReplica& document,
                                const StoreStates& databases) {
  if (!document.keys) return fail(damaged_store(name));
  if (!document.is_marker()) return StoreSize{*document.keys, document.text.size()};
  const auto found = databases.find(name);
  if (found == databases.end()) return fail(converted_store_error(name, Error(Errc::not_found, name)));
  if (!found->second) return fail(converted_store_error(name, found->second.error()));
  return found->second->size;
}

}  // namespace

StoreSurvey survey_stores(const StoreFiles::Replicas& documents, const StoreStates& databases) {
  StoreSurvey survey;
  for (const auto& [name, document] : documents) {
    const Result<StoreSize> size = size_of_store(name, document, databases);
    if (size) {
      survey.list.stores.push_back({name, size->keys, size->bytes, document.is_marker()});
      continue;
    }
    survey.list.stores.push_back({name, std::nullopt, document.text.size(), document.is_marker()});
    const std::string& why = size.error().message();
    survey.unreadable.push_back(is_store_damage(size.error())
                                    ? make_problem(ProblemCode::store_damaged, {name, why})
                                    : make_problem(ProblemCode::store_failing, {why}));
  }
  return survey;
}

std::string store_write_failure(const Error& error) {
  if (is_store_damage(error) || error.code() == Errc::not_found) return {};
  const Value& cause = error.detail()["cause"];
  return cause.is_string() ? cause.as_string() : error.message();
}

std::vector<FeatureProblem> store_size_warnings(const StoreList& list) {
  using enum ProblemCode;
  std::vector<FeatureProblem> all;
  StoreSize databases, documents;
  for (const StoreSummary& store : list.stores) {
    if (!store.keys || store.service == key_store) continue;
    StoreSize& total = store.is_converted ? databases : documents;
    total = {total.keys + *store.keys, total.bytes + store.bytes};
    const StoreUse use = store.is_converted ? use_of_databases({*store.keys, store.bytes}, store_size_limit)
                                            : use_of_documents(store.bytes, max_store_bytes, "256 KiB");
    if (use.percent >= nearly_full_percent)
      all.push_back(make_problem(use.percent >= full_percent ? store_full : store_nearly_full,
                                 {store.service, use.text}));
  }
  const StoreUse use = std::ranges::max(use_of_databases(databases, all_stores_size_limit),
                                        use_of_documents(documents.bytes, max_bytes_of_stores, "16 MiB"), {},
                                        &StoreUse::percent);
  if (use.percent >= nearly_full_percent)
    all.push_back(make_problem(use.percent >= full_percent ? stores_full : stores_nearly_full, {use.text}));
  return all;
}

}  // namespace p2p
