#include "hosting/libraries/library_tables.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

#include <dlfcn.h>
#include <sys/mman.h>
#include <unistd.h>

namespace p2p {
namespace {

/// Libraries that keep no pointer to a service's code or data, except by the functions below.
constexpr std::array<std::string_view, 10> usual_libraries{
    "libp2psdk.so",   "libstdc++.so.", "libm.so.",  "libgcc_s.so.", "libc.so.",
    "libpthread.so.", "libdl.so.",     "librt.so.", "libatomic.so", "ld-linux-"};

/// Functions of these libraries that keep a pointer from their caller, or can load or start anything.
constexpr std::array<std::string_view, 30> keeping_functions{
    "signal",
    "sigaction",
    "sigset",
    "sysv_signal",
    "bsd_signal",
    "sigaltstack",
    "timer_create",
    "mq_notify",
    "pthread_key_create",
    "tss_create",
    "thrd_create",  // starts a thread that service_threads.cpp does not see
    "on_exit",
    "fopencookie",
    "setvbuf",
    "setbuf",
    "putenv",
    "openlog",
    "getaddrinfo_a",
    "aio_read",
    "aio_write",
    "aio_fsync",
    "lio_listio",
    "register_printf_specifier",
    "dlopen",
    "clone",
    "_ZSt13set_terminatePFvvE",
    "_ZSt15set_new_handlerPFvvE",
    "_ZNSt6locale6globalERKS_",
    "_ZNSt3pmr20set_default_resourceEPNS_15memory_resourceE",
    "_ZNSt9basic_iosIcSt11char_traitsIcEE5rdbufEPSt15basic_streambufIcS1_E"};

/// Sets a number in the loader's tables, which are read-only, to 0.
bool clear(ElfW(Xword) & number) {
  const auto page_size = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  const auto page = reinterpret_cast<std::uintptr_t>(&number) / page_size * page_size;  // NOLINT: an address
  if (::mprotect(reinterpret_cast<void*>(page), page_size, PROT_READ | PROT_WRITE) != 0)  // NOLINT
    return false;
  number = 0;
  return true;
}

struct MappedLibrary {
  ElfW(Addr) base;
  std::size_t bytes = 0;
};

int add_segments(dl_phdr_info* info, std::size_t, void* data) {
  auto& library = *static_cast<MappedLibrary*>(data);
  if (info->dlpi_addr != library.base) return 0;
  for (std::size_t i = 0; i < info->dlpi_phnum; ++i)
    if (info->dlpi_phdr[i].p_type == PT_LOAD) library.bytes += info->dlpi_phdr[i].p_memsz;
  return 1;
}

}  // namespace

LibraryTables::LibraryTables(void* handle) {
  link_map* library = nullptr;
  if (::dlinfo(handle, RTLD_DI_LINKMAP, static_cast<void*>(&library)) != 0) return;
  library_ = library;
  for (ElfW(Dyn)* entry = library->l_ld; entry->d_tag != DT_NULL; ++entry) read(*entry);
}

/// The loader has already added the base to some of the addresses.
template <class T>
T LibraryTables::at(ElfW(Addr) address) const {
  return reinterpret_cast<T>(address < library_->l_addr ? library_->l_addr + address : address);  // NOLINT
}

void LibraryTables::read(ElfW(Dyn) & entry) {
  const auto& value = entry.d_un;
  switch (entry.d_tag) {
    case DT_STRTAB: names_ = at<const char*>(value.d_ptr); break;
    case DT_SYMTAB: symbols_ = at<const ElfW(Sym)*>(value.d_ptr); break;
    case DT_RELA: relocations_[0] = at<const ElfW(Rela)*>(value.d_ptr); break;
    case DT_RELASZ: relocation_bytes_[0] = value.d_val; break;
    case DT_JMPREL: relocations_[1] = at<const ElfW(Rela)*>(value.d_ptr); break;
    case DT_PLTRELSZ: relocation_bytes_[1] = value.d_val; break;
    case DT_FINI_ARRAY: destructors_ = at<void (**)()>(value.d_ptr); break;
    case DT_FINI_ARRAYSZ: destructor_bytes_ = &entry; break;
    default: break;
  }
}

/// Every import that is used has a relocation.
template <class Match>
std::string_view LibraryTables::find_import(const Match& match) const {
  for (std::size_t table = 0; table < std::size(relocations_); ++table)
    for (std::size_t i = 0; i < relocation_bytes_[table] / sizeof(ElfW(Rela)); ++i) {
      const ElfW(Sym)& symbol = symbols_[ELF64_R_SYM(relocations_[table][i].r_info)];
      const std::string_view name = names_ + symbol.st_name;
      if (symbol.st_shndx == SHN_UNDEF && match(name)) return name;
    }
  return {};
}

std::string LibraryTables::possible_holder() const {
  if (library_ == nullptr) return {};
  for (const ElfW(Dyn)* entry = library_->l_ld; entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag != DT_NEEDED) continue;
    const std::string_view needed = names_ + entry->d_un.d_val;
    if (std::ranges::none_of(usual_libraries, [&](auto usual) { return needed.starts_with(usual); }))
      return std::string(needed);
  }
  const std::string_view function = find_import(
      [](auto name) { return std::ranges::find(keeping_functions, name) != keeping_functions.end(); });
  if (function.empty()) return {};
  return function.starts_with("_Z") ? "the C++ library" : std::string(function) + "()";
}

bool LibraryTables::has_thread_variables() const {
  return !find_import([](auto name) { return name.starts_with("__cxa_thread_atexit"); }).empty();
}

std::size_t LibraryTables::mapped_bytes() const {
  if (library_ == nullptr) return 0;
  MappedLibrary library{library_->l_addr};
  ::dl_iterate_phdr(&add_segments, &library);
  return library.bytes;
}

void LibraryTables::destroy_static_variables() {
  if (destructors_ == nullptr || destructor_bytes_ == nullptr) return;
  const std::size_t count = destructor_bytes_->d_un.d_val / sizeof *destructors_;
  if (!clear(destructor_bytes_->d_un.d_val)) return;
  for (std::size_t i = count; i-- > 0;) destructors_[i]();
}

}  // namespace p2p
