// LibraryTables: what the dynamic loader knows about a library in this process: what it imports, its size and
// the destructors of its static variables.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <link.h>

namespace p2p {

class LibraryTables {
 public:
  /// `handle`: from dlopen.
  explicit LibraryTables(void* handle);

  /// What may have kept a pointer to its code or data, by name: another library, such as "libsqlite3.so.0", or
  /// a function of the system that it imports, such as "signal()". Empty: nothing.
  [[nodiscard]] std::string possible_holder() const;
  /// Whether variables of threads may have to be destroyed when the threads end.
  [[nodiscard]] bool has_thread_variables() const;
  [[nodiscard]] std::size_t mapped_bytes() const;
  /// Does what dlclose does before it unmaps a library. The end of the process does not do it again.
  void destroy_static_variables();

 private:
  template <class Match>
  [[nodiscard]] std::string_view find_import(const Match& match) const;
  template <class T>
  [[nodiscard]] T at(ElfW(Addr) address) const;
  void read(ElfW(Dyn) & entry);

  const link_map* library_ = nullptr;
  const char* names_ = "";
  const ElfW(Sym) * symbols_ = nullptr;
  const ElfW(Rela) * relocations_[2] = {};  // of data and of calls
  std::size_t relocation_bytes_[2] = {};
  void (**destructors_)() = nullptr;
  ElfW(Dyn) * destructor_bytes_ = nullptr;
};

}  // namespace p2p
