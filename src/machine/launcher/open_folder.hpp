// OpenFolder: the names in a folder that a service controls, and a descriptor for reaching its entries without a path.
#pragma once

#include <cerrno>
#include <memory>
#include <string_view>

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

namespace p2p::launcher {

class OpenFolder {
 public:
  /// Fails, with errno, if `name` is a symbolic link.
  OpenFolder(int parent, const char* name) {
    const int folder = ::openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder >= 0) stream_.reset(::fdopendir(folder));
    if (folder >= 0 && !stream_) ::close(folder);
  }

  explicit operator bool() const noexcept { return stream_ != nullptr; }
  [[nodiscard]] int get() const { return ::dirfd(stream_.get()); }

  /// Valid until the next call. Null at the end, where errno is 0 unless reading has failed.
  [[nodiscard]] const char* next() {
    for (;;) {
      errno = 0;
      const dirent* const entry = ::readdir(stream_.get());  // NOLINT(concurrency-mt-unsafe): its own stream
      if (entry == nullptr) return nullptr;
      if (const std::string_view name = entry->d_name; name != "." && name != "..") return entry->d_name;
    }
  }

 private:
  struct Close {
    void operator()(DIR* stream) const noexcept { ::closedir(stream); }
  };
  std::unique_ptr<DIR, Close> stream_;
};

}  // namespace p2p::launcher
