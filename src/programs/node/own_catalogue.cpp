#include "node/own_catalogue.hpp"

#include <algorithm>

#include "bridge/offered_events.hpp"
#include "cluster/catalogue_document.hpp"
#include "node/peer_usage.hpp"

namespace p2p {

Value failed_services(const RegistrySnapshot& snapshot) {
  Value failed = Value::object();
  for (const auto& [name, entry] : snapshot.services)
    if (entry->status == ServiceStatus::failed || entry->status == ServiceStatus::error)
      failed.set(name, entry->reason);
  return PeerUsage::failed_services(failed);
}

void add_catalogue_problems(Value& services, const OwnCatalogue* catalogue) {
  if (catalogue == nullptr || catalogue->problems().empty()) return;
  for (auto& [name, service] : services.make_object())
    if (const auto problem = catalogue->problems().find(name);
        problem != catalogue->problems().end() && service["problem"].is_null())
      service.set("problem", "other nodes cannot call it: " + problem->second);
}

OwnCatalogue::OwnCatalogue(MethodRegistry& methods, Executor& loop, Log& log, ServiceDetails details,
                           CountNodes nodes, Changed changed)
    : methods_(methods),
      loop_(loop),
      log_(log),
      details_(std::move(details)),
      nodes_(std::move(nodes)),
      changed_(std::move(changed)) {
  methods_.on_change([this, alive = alive_](std::string_view) {
    if (*alive) schedule_update();
  });
  schedule_update();
}

void OwnCatalogue::schedule_update() {
  const Instant now = loop_.clock().now();
  if (timer_ == 0) waits_since_ = now;
  if (now - last_change_ >= quiet_time) wait_ = first_wait;
  const bool is_burst = wait_ > 4 * first_wait;
  Instant at = is_burst ? std::min(now + wait_ / 5, waits_since_ + wait_) : waits_since_ + debounce;
  if (!index_hash_.empty() && is_starting()) at = waits_since_ + wait_;
  loop_.cancel(timer_);
  update_after_checks(std::max(at, now));
}

void OwnCatalogue::update_after_checks(Instant at) {
  static constexpr std::chrono::milliseconds poll_interval{10};
  timer_ = loop_.post_at(at, [this, alive = alive_] {
    if (!*alive) return;
    if (waited_for_checks_ >= debounce || !details_.awaits_check || !details_.awaits_check()) return update();
    waited_for_checks_ += poll_interval;
    update_after_checks(loop_.clock().now() + poll_interval);
  });
}

bool OwnCatalogue::is_starting() const {
  return std::ranges::any_of(methods_.snapshot()->services, [](const auto& service) {
    return service.second->status == ServiceStatus::starting;
  });
}

void OwnCatalogue::update() {
  Value idle = idle_services();
  loop_.cancel(std::exchange(timer_, 0));  // that may have scheduled another update
  waited_for_checks_ = {};
  const Instant now = loop_.clock().now();
  written_ = written();
  std::vector<std::string> names;
  std::vector<CatalogueDocumentPtr> parts;
  std::map<std::string, std::string> problems;
  for (const auto& [name, service] : written_) {
    names.push_back(name);
    if (service.document == nullptr)
      problems[name] = service.problem;
    else if (parts.size() == CatalogueIndex::max_services)
      problems[name] = "a node offers at most 10,000 services";
    else
      parts.push_back(service.document);
  }
  report_problems(std::move(problems));
  // That a service begins to start is not worth an announcement: it would delay the one that says that it runs.
  std::vector<std::string> starting = starting_services(), still_starting;
  std::ranges::set_intersection(starting_, starting, std::back_inserter(still_starting));
  const std::vector<std::string> moving = moving_services();
  // The end of a stop, or a change of an idle service, does not lengthen the wait for later announcements.
  const bool has_news =
      catalogue_hash(write_catalogue_index(parts, failed(), std::move(still_starting), unhealthy(), programs_,
                                           moving, stopping_, idle_)) != index_hash_;
  std::vector<std::string> stopping = stopping_services(starting);
  if (!has_news && stopping == stopping_ && idle == idle_) return;
  idle_ = std::move(idle);
  starting_ = std::move(starting);
  stopping_ = std::move(stopping);
  const std::string text =
      write_catalogue_index(parts, failed_, starting_, unhealthy(), programs_, moving, stopping_, idle_);
  auto index = std::make_shared<CatalogueDocument>();
  index->hash = catalogue_hash(text);
  if (Result<CatalogueIndex> read = read_catalogue_index(text); read) {  // as other nodes see it
    index->failed_services = std::move(read->failed_services);
    index->unhealthy_services = std::move(read->unhealthy_services);
    index->starting_services = std::move(read->starting_services);
  } else {
    log_.error("Cluster",
               "other nodes cannot call this node's services, because the list of services that this node "
               "generated for them is invalid: {}; report this as a bug in p2p_admin",
               read.error().message());
  }
  const auto longest =
      std::clamp(wait_per_node * static_cast<std::int64_t>(nodes_()), first_wait, longest_wait);
  if (has_news && !index_hash_.empty()) wait_ = std::min(4 * wait_, longest);
  if (has_news) last_change_ = now;
  index_hash_ = index->hash;
  index->weight = sizeof *index + 2 * text.size();
  index->text = std::make_shared<const std::string>(text);
  keep_whole(parts, now);
  index->parts = std::move(parts);
  changed_(std::move(names), index);
}

void OwnCatalogue::report_problems(std::map<std::string, std::string> problems) {
  for (const auto& [name, problem] : problems)
    if (const auto before = problems_.find(name); before == problems_.end() || before->second != problem)
      log_.error("Cluster", "service {}: other nodes cannot call it: {}", name, problem);
  problems_ = std::move(problems);
}

void OwnCatalogue::keep_whole(const std::vector<CatalogueDocumentPtr>& parts, Instant now) {
  auto text = std::make_shared<const std::string>(join_catalogues(parts, failed_, unhealthy(), programs_));
  std::string hash = catalogue_hash(*text);
  if (hash == hash_) return;
  if (const auto before = kept_.find(hash_); before != kept_.end()) before->second.until = now + keep_old_for;
  hash_ = std::move(hash);
  kept_[hash_] = {std::move(text), now};
  forget(now);
}

void OwnCatalogue::forget(Instant now) {
  std::erase_if(kept_, [&](const auto& entry) { return entry.first != hash_ && entry.second.until <= now; });
  while (kept_.size() > most_kept + 1) {
    auto oldest = kept_.end();
    for (auto at = kept_.begin(); at != kept_.end(); ++at)
      if (at->first != hash_ && (oldest == kept_.end() || at->second.until < oldest->second.until))
        oldest = at;
    kept_.erase(oldest);
  }
}

OwnCatalogue::Text OwnCatalogue::find(std::string_view hash) const {
  const auto found = kept_.find(hash);
  const bool is_offered =
      found != kept_.end() && (found->first == hash_ || loop_.clock().now() < found->second.until);
  return is_offered ? found->second.text : nullptr;
}

/// A service that is started again after a failure stays among them until it runs: else each attempt would change the
/// document twice.
const Value& OwnCatalogue::failed() {
  const auto snapshot = methods_.snapshot();
  Value failed = failed_services(*snapshot);
  for (const auto& [name, reason] : failed_.as_object()) {
    const ServiceEntry* const entry = snapshot->find(name);
    if (entry != nullptr && entry->status == ServiceStatus::starting) failed.set(name, reason);
  }
  return failed_ = std::move(failed);
}

/// {service: reason}, under each name by which it is called. Beyond the limit, callers rely on success rates.
Value OwnCatalogue::unhealthy() const {
  constexpr std::size_t most = 500;  // with their reasons, they must fit into the index
  Value services = Value::object();
  if (!details_.unhealthy_reason) return services;
  for (const auto& [called, service] : written_)
    if (const GenerationPtr generation = service.generation.lock(); generation && services.size() < most)
      if (std::string reason = details_.unhealthy_reason(generation->service()); !reason.empty())
        services.set(called, std::move(reason));
  return services;
}

/// Sorted. Without those that have a document.
std::vector<std::string> OwnCatalogue::starting_services() const {
  std::vector<std::string> names;
  const auto snapshot = methods_.snapshot();
  for (const auto& [name, entry] : snapshot->services)
    if (entry->status == ServiceStatus::starting || entry->status == ServiceStatus::error)
      if (!written_.contains(name)) names.emplace_back(name);
  std::ranges::sort(names);
  return names;
}

/// Sorted. The index that withdraws such a service also says why.
std::vector<std::string> OwnCatalogue::moving_services() const {
  std::vector<std::string> names;
  const auto snapshot = methods_.snapshot();
  for (const auto& [name, entry] : snapshot->services)
    if (entry->status == ServiceStatus::stopping || entry->status == ServiceStatus::stopped)
      for (const std::string& called : std::set{name, entry->folder_name})
        if (details_.is_moving && details_.is_moving(called)) names.push_back(called);
  std::ranges::sort(names);
  return names;
}

/// Sorted, with the names of their folders too. An exclusive version on another node waits until these have ended.
/// Without those that have a document, and without the `starting` ones, whose every failed attempt would change the index.
std::vector<std::string> OwnCatalogue::stopping_services(const std::vector<std::string>& starting) const {
  if (!details_.stopping_without_lease) return {};
  std::set<std::string> names;
  for (const std::string& name : details_.stopping_without_lease()) {
    if (written_.contains(name) || std::ranges::binary_search(starting, name)) continue;
    names.insert(name);
    if (std::string folder = details_.folder(name); !folder.empty()) names.insert(std::move(folder));
  }
  return {names.begin(), names.end()};
}

/// A service that is being reloaded stays in the catalogue, because its calls wait.
std::map<std::string, OwnCatalogue::Written, std::less<>> OwnCatalogue::written() {
  std::map<std::string, Written, std::less<>> services;
  const auto snapshot = methods_.snapshot();
  for (const auto& [name, entry] : snapshot->services) {
    const GenerationPtr& generation = entry->offered_generation();
    if (generation == nullptr || (!entry->holds_calls() && entry->status != ServiceStatus::running)) continue;
    for (const std::string& called : {name, entry->folder_name})
      if (!called.empty() && snapshot->find(called) == entry.get())
        services[called] = write(called, name, generation);
  }
  return services;
}

/// The previous document, unless something has changed.
OwnCatalogue::Written OwnCatalogue::write(const std::string& called, const std::string& name,
                                          const GenerationPtr& generation) {
  Written service{
      .generation = generation, .settings = details_.version(name), .document = {}, .problem = {}};
  OfferedService offer{.name = called, .version = service.settings};
  offer.has_page = details_.has_page && details_.has_page(name);
  service.settings += offer.has_page ? "\npage" : "\n";
  offer.is_program = details_.is_program && details_.is_program(name);
  if (offer.is_program) service.settings += " program";
  if (generation->is_interchangeable()) service.settings += " interchangeable";
  // Not under the name of its folder too, or the service would get each event twice.
  const Value events = details_.events && called == name ? details_.events(name) : Value();
  const std::string package = details_.package ? details_.package(name) : std::string();
  service.settings += canonical_json(events) + package;
  for (const MethodEntry* method : generation->methods())
    if (method->is_public) service.settings += ' ' + std::to_string(details_.timeout_ms(*method));
  if (const auto before = written_.find(called); before != written_.end() &&
                                                 before->second.settings == service.settings &&
                                                 before->second.generation.lock() == generation)
    return before->second;
  for (const MethodEntry* method : generation->methods())
    if (method->is_public) offer.methods.push_back(offered(*method, called));
  std::string text = with_events(write_catalogue({std::move(offer)}), events);
  const std::string folder = details_.folder ? details_.folder(name) : std::string();
  if (!folder.empty() && folder != called) text = with_folder(std::move(text), folder);
  if (!package.empty()) text = with_package(std::move(text), package);
  Result<CatalogueDocumentPtr> document = read_catalogue(text);
  if (document)
    service.document = *std::move(document);
  else if (document.error().code() == Errc::too_large)
    service.problem =
        "the names, descriptions, parameters and result types of its public methods take more than 1 MiB; "
        "shorten them, or split the service";
  else
    service.problem = document.error().message();
  return service;
}

OfferedMethod OwnCatalogue::offered(const MethodEntry& method, const std::string& service) const {
  return {.service = service,
          .name = method.name,
          .path = service + '/' + method.name,
          .description = method.description,
          .parameters = method.parameters,
          .params = canonical_json(method.params_schema),
          .result = canonical_json(method.result_schema),
          .policy = {.role = method.role,
                     .timeout_ms = details_.timeout_ms(method),
                     .cache_ttl_ms = method.cache_ttl_ns / 1'000'000,
                     .max_concurrency = method.max_concurrency,
                     .idempotent = method.idempotent,
                     .broadcastable = method.broadcastable,
                     .threadsafe = method.threadsafe,
                     .stream = method.stream,
                     .cache_scope =
                         method.cache_ttl_ns > 0 && method.cache_scope != "node" ? method.cache_scope : "",
                     .cache_tags = method.cache_ttl_ns > 0 ? method.cache_tags : "",
                     .failed_if = method.failed_if},
          .is_interchangeable = method.is_interchangeable()};
}

}  // namespace p2p
