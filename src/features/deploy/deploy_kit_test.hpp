// For tests: a temporary folder, and what stands in a folder as text.
#pragma once

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <gtest/gtest.h>
#include <stdlib.h>  // NOLINT: mkdtemp is POSIX's
#include <sys/stat.h>

#include "archive/package.hpp"

namespace p2p::test_deploy {

namespace fs = std::filesystem;

class TempFolder {
 public:
  TempFolder() {
    std::string name = testing::TempDir() + "/p2p_deploy_XXXXXX";
    ::umask(022);
    if (::mkdtemp(name.data()) == nullptr) throw std::runtime_error("mkdtemp");
    path_ = fs::canonical(name);
  }
  TempFolder(const TempFolder&) = delete;
  TempFolder& operator=(const TempFolder&) = delete;
  ~TempFolder() {
    std::error_code error;
    fs::remove_all(path_, error);
  }
  [[nodiscard]] const fs::path& path() const { return path_; }
  [[nodiscard]] fs::path operator/(const std::string& name) const { return path_ / name; }

 private:
  fs::path path_;
};

/// Creates or replaces the file, and creates its folders.
inline void put(const fs::path& file, std::string_view text) {
  fs::create_directories(file.parent_path());
  std::ofstream(file, std::ios::binary | std::ios::trunc) << text;
}

inline std::string content(const fs::path& file) {
  std::ifstream in(file, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

/// The names in a folder, with what is below it, sorted: "main.py util/ util/text.py".
inline std::string names_in(const fs::path& folder) {
  std::vector<std::string> names;
  if (fs::exists(folder))
    for (const auto& entry : fs::recursive_directory_iterator(folder))
      names.push_back(entry.path().lexically_relative(folder).native() +
                      (fs::is_directory(entry.symlink_status()) ? "/" : ""));
  std::ranges::sort(names);
  std::string all;
  for (const std::string& name : names) all += (all.empty() ? "" : " ") + name;
  return all;
}

struct Packed : Package {
  std::string archive;
};

inline Packed packed(const fs::path& folder) {
  std::string archive;
  Result<Package> package = pack_folder(folder, [&](std::string_view piece, std::size_t) {
    archive += piece;
    return Result<void>();
  });
  if (!package) throw std::runtime_error(package.error().message());
  return {*std::move(package), std::move(archive)};
}

inline std::string message_of(const auto& result) { return result ? "" : result.error().message(); }

}  // namespace p2p::test_deploy
