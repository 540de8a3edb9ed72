#include "hosting/folder/marked_package.hpp"

#include <array>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/package.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

Value read_deployment_mark(const UniqueFd& services, const std::string& path) {
  std::array<char, 4096> text{};  // a mark has a few hashes
  const UniqueFd file(::openat(services.get(), path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  const ssize_t size = file ? ::read(file.get(), text.data(), text.size()) : 0;
  if (size <= 0) return {};
  return json::parse({text.data(), static_cast<std::size_t>(size)}).value_or(Value());
}

}  // namespace

MarkedVersions marked_versions(const UniqueFd& services, const std::string& name) {
  struct stat folder{};
  if (::fstatat(services.get(), name.c_str(), &folder, AT_SYMLINK_NOFOLLOW) != 0) return {};
  Value mark;
  if (S_ISDIR(folder.st_mode)) mark = read_deployment_mark(services, name + '/' + std::string(deployed_mark));
  if (mark.is_null()) mark = read_deployment_mark(services, ".deploy/adopted/" + name);
  const Value &inode = mark["inode"], &package = mark["package"];
  // The mark of a folder that was replaced by hand, or duplicated under another name, does not count.
  if (!inode.is_null() && inode != Value(std::to_string(folder.st_ino))) return {};
  if (mark["service"] != Value(name) || !package.is_string()) return {};
  if (!is_package_hash(package.as_string())) return {};
  MarkedVersions marked{.package = package.as_string(), .is_by_hand = mark["by_hand"] == Value(true)};
  if (const Value& previous = mark["previous"]; previous.is_array())
    for (const Value& hash : previous.as_array())
      if (hash.is_string() && is_package_hash(hash.as_string())) marked.previous.push_back(hash.as_string());
  return marked;
}

std::string marked_package(const UniqueFd& services, const std::string& name) {
  return marked_versions(services, name).package;
}

}  // namespace p2p
