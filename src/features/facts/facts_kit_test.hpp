// For the tests of this folder: machines with given facts, and a temporary folder.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "facts/machine_facts.hpp"

namespace p2p {

inline FactSetPtr set_of(const FactMap& facts) { return FactSet::make(facts).value(); }

inline MachineFacts machine_with(const FactMap& general, const FactMap& packages = {}) {
  return {{set_of(general), set_of(packages)}, WallTime(std::chrono::seconds(1'800'000'000))};
}

class FactsFolder {
 public:
  FactsFolder() {
    std::string name = std::filesystem::temp_directory_path() / "facts-XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) std::abort();
    path = name;
  }
  FactsFolder(const FactsFolder&) = delete;
  FactsFolder& operator=(const FactsFolder&) = delete;
  ~FactsFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }

  void put(const std::string& name, const std::string& content) const {
    std::filesystem::create_directories((path / name).parent_path());
    std::ofstream(path / name, std::ios::binary) << content;
    std::filesystem::permissions(path / name, std::filesystem::perms::owner_all);
  }

  std::filesystem::path path;
};

}  // namespace p2p
