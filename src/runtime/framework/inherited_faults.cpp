#include "framework/inherited_faults.hpp"

#include <algorithm>
#include <array>
#include <sstream>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr std::array<std::string_view, 4> inherited_fault_names{"check", "task", "method", "store"};
constexpr const char* unknown_fault_version = "?";

std::string inherited_fault_line(InheritedFaults::Fault fault, std::string_view name,
                                 std::string_view version) {
  return fmt::format("{} {} {}\n", inherited_fault_names.at(static_cast<std::size_t>(fault)), name, version);
}

}  // namespace

InheritedFaults::InheritedFaults(std::string_view text, std::function<void(const std::string&)> save)
    : save_(std::move(save)) {
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::string fault;
    std::string name;
    std::string version;
    std::istringstream(line) >> fault >> name >> version;
    const auto* const known = std::ranges::find(inherited_fault_names, fault);
    if (known != inherited_fault_names.end() && !version.empty())
      entries_[{static_cast<Fault>(known - inherited_fault_names.begin()), name}] = {version};
  }
}

std::string InheritedFaults::text_for(const std::vector<std::string>& folders) {
  std::string text;
  for (const std::string& folder : folders)
    for (const Fault fault : {Fault::check, Fault::task, Fault::method})
      text += inherited_fault_line(fault, folder, unknown_fault_version);
  return text;
}

void InheritedFaults::add(Fault fault, const std::string& name) {
  if (entries_.try_emplace({fault, name}, Entry{unknown_fault_version}).second) save();
}

void InheritedFaults::observe(Fault fault, const std::string& name, const std::string& version,
                              bool is_present, Instant now) {
  const auto found = entries_.find({fault, name});
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  if (entry.version == unknown_fault_version && !version.empty()) {
    entry.version = version;
    save();
  }
  // The entry outlives another version, because that may be rolled back.
  entry.is_current = entry.version == version || entry.version == unknown_fault_version;
  if (is_present) {
    entry.absent_since.reset();
  } else if (!entry.absent_since) {
    entry.absent_since = now;
  } else if (now - *entry.absent_since >= end_after) {
    entries_.erase(found);
    save();
  }
}

void InheritedFaults::forget_unseen() {
  const auto is_unseen = [](const auto& entry) {
    return entry.first.first != Fault::store && entry.second.version == unknown_fault_version;
  };
  if (std::erase_if(entries_, is_unseen) > 0) save();
}

bool InheritedFaults::covers(Fault fault, const std::string& name) const {
  const auto found = entries_.find({fault, name});
  return found != entries_.end() && found->second.is_current;
}

std::vector<std::string> InheritedFaults::names(Fault fault) const {
  std::vector<std::string> all;
  for (const auto& [key, entry] : entries_)
    if (key.first == fault) all.push_back(key.second);
  return all;
}

void InheritedFaults::save() const {
  std::string text;
  for (const auto& [key, entry] : entries_)
    text += inherited_fault_line(key.first, key.second, entry.version);
  save_(text);
}

}  // namespace p2p
