#include "events/known_services.hpp"

#include <algorithm>
#include <set>

#include "model/documents/fields.hpp"
#include "model/event_name.hpp"

namespace p2p {

constexpr std::array service_sighting_fields{field<&ServiceSighting::name>("name").required(),
                                             field<&ServiceSighting::folder>("folder").required(),
                                             field<&ServiceSighting::events>("events").omit_empty(),
                                             field<&ServiceSighting::is_inherited>("inherited").omit_empty()};
constinit const DocumentType ServiceSighting::document =
    document_type<ServiceSighting>(service_sighting_fields);

constexpr std::array known_service_fields{field<&KnownService::name>("name").required(),
                                          field<&KnownService::folder>("folder").required(),
                                          field<&KnownService::package>("package").omit_empty(),
                                          field<&KnownService::events>("events").omit_empty(),
                                          field<&KnownService::machines>("machines").omit_empty(),
                                          field<&KnownService::is_deployed>("deployed").omit_empty(),
                                          field<&KnownService::is_inherited>("inherited").omit_empty(),
                                          field<&KnownService::handled>("handled").omit_empty()};
constinit const DocumentType KnownService::document = document_type<KnownService>(known_service_fields);

namespace {

using KnownNames = std::vector<std::string>;
using SightingsByName = std::map<std::string, ServiceSighting, std::less<>>;
using NamesOfFolders = std::map<std::string, std::string>;

constexpr std::size_t max_known_word = 255;  // bytes of a folder's name, a package's hash or a node's id

void sort_unique(KnownNames& names) {
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
}

void keep_valid_events(KnownNames& events) {
  std::erase_if(events, [](const std::string& event) { return !is_event_name(event); });
  sort_unique(events);
  events.resize(std::min(events.size(), max_subscriptions));
}

template <class Row>
std::vector<Row> read_service_rows(const Value& rows) {
  std::vector<Row> all;
  if (!rows.is_array()) return all;
  for (const Value& given : rows.as_array()) {
    if (all.size() == KnownServices::max_services) break;
    Result<Row> row = from_response<Row>(given);  // a later release may add members
    if (row && is_service_name(row->name) && row->folder.size() <= max_known_word)
      all.push_back(*std::move(row));
  }
  return all;
}

/// A running copy is believed before a remembered one.
NamesOfFolders names_of_folders(const std::map<std::string, KnownService, std::less<>>& known,
                                std::span<const ServiceSighting> sightings) {
  NamesOfFolders names;
  for (const auto& [name, service] : known)
    if (name != service.folder) names[service.folder] = name;
  for (const ServiceSighting& seen : sightings)
    if (seen.is_running) names[seen.folder] = seen.name;
  return names;
}

SightingsByName merge_sightings(std::span<const ServiceSighting> sightings, const NamesOfFolders& names) {
  SightingsByName merged;
  for (const ServiceSighting& seen : sightings) {
    const auto named = seen.is_running || seen.name != seen.folder ? names.end() : names.find(seen.folder);
    ServiceSighting& all = merged[named == names.end() ? seen.name : named->second];
    if (all.folder.empty() || (seen.is_running && !all.is_running)) all.folder = seen.folder;
    all.package = std::max(all.package, seen.package);
    all.is_running = all.is_running || seen.is_running;
    all.is_inherited = all.is_inherited || seen.is_inherited;
    all.machines.insert(all.machines.end(), seen.machines.begin(), seen.machines.end());
    if (!seen.events) continue;
    if (!all.events) all.events.emplace();
    all.events->insert(all.events->end(), seen.events->begin(), seen.events->end());
  }
  for (auto& [name, all] : merged) {
    sort_unique(all.machines);
    if (all.events) sort_unique(*all.events);
  }
  return merged;
}

void take_sighting(KnownService& service, const ServiceSighting& seen, bool is_inheriting) {
  const bool has_new_package =
      !seen.package.empty() && !service.package.empty() && seen.package != service.package;
  const bool has_new_events = seen.events && !service.events.empty() && *seen.events != service.events;
  if (!is_inheriting && seen.is_running && (has_new_package || has_new_events)) {
    service.is_inherited = false;
    service.handled.clear();
  }
  service.folder = seen.folder;
  if (!seen.package.empty()) service.package = seen.package;
  if (seen.events) service.events = *seen.events;
}

/// `reporting` is sorted.
void update_holders(KnownService& service, const KnownNames& reporting,
                    const KnownServices::Surroundings& around) {
  std::erase_if(service.machines, [&](const std::string& id) {
    return !std::ranges::binary_search(reporting, id) && !around.may_have(service, id);
  });
  for (const std::string& id : reporting)
    if ((service.machines.size() < KnownServices::max_machines || id == around.self) &&
        std::ranges::count(service.machines, id) == 0)
      service.machines.push_back(id);
  std::ranges::sort(service.machines);
}

/// When a deployment is removed, or its service gets another name, the machines that are off follow when they return.
void follow_deployment(KnownService& service, KnownServices::Deployment deployment, bool has_successor) {
  using enum KnownServices::Deployment;
  if (service.is_deployed && (deployment == removed || has_successor)) service.machines.clear();
  service.is_deployed = deployment == exists && !has_successor;
}

}  // namespace

std::vector<KnownService> read_known_services(const Value& rows) {
  std::vector<KnownService> all = read_service_rows<KnownService>(rows);
  for (KnownService& service : all) {
    keep_valid_events(service.events);
    if (service.package.size() > max_known_word) service.package.clear();
    std::erase_if(service.machines, [](const std::string& id) { return id.size() > max_known_word; });
    service.machines.resize(std::min(service.machines.size(), KnownServices::max_machines + 1));
  }
  return all;
}

std::vector<ServiceSighting> read_idle_services(const Value& rows) {
  std::vector<ServiceSighting> all = read_service_rows<ServiceSighting>(rows);
  for (ServiceSighting& seen : all)
    if (seen.events) keep_valid_events(*seen.events);
  return all;
}

std::string_view sender_of_event(std::string_view event) {
  return event.contains('.') ? event.substr(0, event.find('.')) : std::string_view();
}

void KnownServices::adopt(std::vector<KnownService> services) {
  for (KnownService& given : services) {
    const auto found = services_.find(given.name);
    if (found == services_.end()) {
      services_.emplace(std::string(given.name), std::move(given));
      continue;
    }
    KnownService& known = found->second;
    if (known.is_running) continue;
    if (known.events.empty()) known.events = std::move(given.events);
    known.machines.insert(known.machines.end(), given.machines.begin(), given.machines.end());
    sort_unique(known.machines);
  }
  make_indexes();
}

bool KnownServices::update(std::span<const ServiceSighting> sightings, const Surroundings& around) {
  const NamesOfFolders names = names_of_folders(services_, sightings);
  const SightingsByName seen = merge_sightings(sightings, names);
  std::set<std::string_view> running_folders;
  for (const ServiceSighting& each : sightings)
    if (each.is_running) running_folders.insert(each.folder);

  auto next = services_;
  for (const auto& [name, all] : seen) {
    const KnownService first{.name = name, .is_inherited = around.is_inheriting || all.is_inherited};
    take_sighting(next.try_emplace(name, first).first->second, all, around.is_inheriting);
  }
  std::size_t count = 0, events = 0;
  is_full_ = false;
  for (auto at = next.begin(); at != next.end();) {
    KnownService& service = at->second;
    const auto sighting = seen.find(service.name);
    const bool is_seen = sighting != seen.end();
    service.is_running = is_seen && sighting->second.is_running;
    const bool runs_by_hand = service.is_running && service.package.empty();
    follow_deployment(service, runs_by_hand ? Deployment::none : around.deployment(service.folder),
                      !is_seen && running_folders.contains(service.folder));
    update_holders(service, is_seen ? sighting->second.machines : KnownNames(), around);
    const bool was_only_a_folder = service.name == service.folder && names.contains(service.folder);
    const bool exists = is_seen || (!was_only_a_folder && (service.is_deployed || !service.machines.empty()));
    const bool fits = count < max_services && events + service.events.size() <= max_events;
    is_full_ = is_full_ || (exists && !fits);
    if (!exists || !fits) {
      at = next.erase(at);
      continue;
    }
    ++count;
    events += service.events.size();
    ++at;
  }
  if (next == services_) return false;
  services_ = std::move(next);
  make_indexes();
  return true;
}

void KnownServices::make_indexes() {
  by_event_.clear();
  renamed_.clear();
  for (const auto& [name, service] : services_) {
    for (const std::string& event : service.events) by_event_[event].push_back(&service);
    if (name != service.folder) renamed_[service.folder] = &service;
  }
}

const KnownService* KnownServices::find(std::string_view name) const {
  const auto found = services_.find(name);
  return found == services_.end() ? nullptr : &found->second;
}

const KnownService* KnownServices::renamed_in(std::string_view folder) const {
  const auto found = renamed_.find(folder);
  return found == renamed_.end() ? nullptr : found->second;
}

std::span<const KnownService* const> KnownServices::subscribers_of(std::string_view event) const {
  const auto found = by_event_.find(event);
  if (found == by_event_.end()) return {};
  return found->second;
}

bool KnownServices::is_inherited(std::string_view event, std::string_view subscriber) const {
  const KnownService* const service = find(subscriber);
  if (service == nullptr || !service->is_inherited || std::ranges::count(service->handled, event) > 0)
    return false;
  const KnownService* const sender = find(sender_of_event(event));
  return sender == nullptr || sender->is_inherited;
}

bool KnownServices::note_handled(const std::string& event, std::string_view subscriber) {
  const auto found = services_.find(subscriber);
  if (found == services_.end() || !found->second.is_inherited ||
      std::ranges::count(found->second.handled, event) > 0)
    return false;
  found->second.handled.push_back(event);
  return true;
}

}  // namespace p2p
