// An uploaded archive: whatever list_package accepts is within the limits and stays inside the service's folder.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "archive/package.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto entries = p2p::list_package(std::string(reinterpret_cast<const char*>(data), size));
  if (!entries) return 0;
  std::size_t bytes = 0;
  for (const p2p::PackageEntry& entry : *entries) {
    bytes += entry.size;
    const bool leads_out = entry.path.starts_with('/') || ('/' + entry.path + '/').contains("/../");
    if (leads_out || !p2p::path_problem(entry.path).empty() || (entry.mode & ~0755U) != 0) std::abort();
  }
  if (bytes > p2p::max_package_bytes || entries->size() > p2p::max_package_files + 1) std::abort();
  return 0;
}
