#include "tests/simulation/services/data_folders.hpp"

#include <algorithm>
#include <fstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p::sim {
namespace {

std::filesystem::path data_file(const Machine& machine, const std::string& service) {
  return machine.disk.path() / "services.data" / service;
}

}  // namespace

bool DataFolders::has_files(const Machine& machine, const std::string& service) {
  return std::filesystem::exists(data_file(machine, service));
}

void DataFolders::write(const Machine& machine, const std::string& service) {
  if (!has_files(machine, service)) cluster_.history.note(service + " gets its first file on " + machine.id);
  std::filesystem::create_directories(data_file(machine, service).parent_path());
  std::ofstream(data_file(machine, service)).flush();
  homes_.insert(machine.id);
  permitted_.erase(machine.id);
}

void DataFolders::erase(const Machine& machine, const std::string& service) {
  std::filesystem::remove(data_file(machine, service));
}

std::vector<std::string> DataFolders::holders(const std::string& service) const {
  std::vector<std::string> ids;
  std::ranges::copy_if(homes_, std::back_inserter(ids),
                       [&](const std::string& id) { return has_files(cluster_.machine(id), service); });
  return ids;
}

void DataFolders::check_start(const Machine& machine, const Workload& workload,
                              const std::string& title) const {
  History& history = cluster_.history;
  const std::vector<std::string> with_data = holders(workload.name);
  if (std::ranges::count(with_data, machine.id) > 0)
    return history.count(workload.situation("a copy started again with its data"));
  if (permitted_.contains(machine.id)) return;
  if (homes_.contains(machine.id) && workload.data == Data::declared)
    return history.fail(title + " starts with an empty folder, although it had data");
  if (with_data.empty()) return;
  history.fail(fmt::format("{} starts with {}, although its data is on {}", title,
                           has_files(machine, workload.name) ? "files that were given up" : "an empty folder",
                           fmt::join(with_data, ", ")));
}

}  // namespace p2p::sim
