#include "hosting/libraries/library.hpp"

#include <cctype>
#include <csetjmp>
#include <cstring>
#include <exception>
#include <utility>

#include <dlfcn.h>
#include <elf.h>

#include "framework/overridden_hooks.hpp"
#include "hosting/libraries/shared_object.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

thread_local std::jmp_buf* way_out = nullptr;      // NOLINT: a terminate handler has no argument
std::terminate_handler earlier_handler = nullptr;  // NOLINT: see above

void leave_destructor() {
  if (way_out != nullptr) std::longjmp(*way_out, 1);  // NOLINT(cert-err52-cpp): there is no other way
  earlier_handler();
}

/// Destroys the object. False when its destructor has called std::terminate, which would end the node: the rest
/// of the object is then left as it is.
bool destroy(const PluginEntry& entry, BaseService* object) {
  std::jmp_buf here;
  earlier_handler = std::set_terminate(&leave_destructor);
  way_out = &here;
  if (setjmp(here) != 0) {  // NOLINT(cert-err52-cpp)
    way_out = nullptr;
    std::set_terminate(earlier_handler);
    return false;
  }
  entry.destroy(object);
  way_out = nullptr;
  std::set_terminate(earlier_handler);
  return true;
}

class LibraryInstance final : public ServiceInstance {
 public:
  LibraryInstance(SharedObject library, const PluginEntry& entry, BaseService* object, std::string name,
                  std::string hash)
      : library_(std::move(library)),
        entry_(&entry),
        object_(object),
        name_(std::move(name)),
        hash_(std::move(hash)) {
    library_.set_service(name_);
  }

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::string_view language() const override { return "cpp"; }
  [[nodiscard]] std::string_view isolation() const override { return "in_process"; }
  [[nodiscard]] const std::string& content_hash() const override { return hash_; }
  [[nodiscard]] BaseService& object() override { return *object_; }
  [[nodiscard]] bool has_config_changed() const override { return overrides_config_changed(*object_); }
  [[nodiscard]] bool has_hand_over() const override { return overrides_hand_over(*object_); }

  /// Loads the same file again, so that static variables are initialized again too.
  Recreated recreate() override {
    destroy_object();
    Recreated again{.left = library_.reopen(name_, std::exchange(abandoned_, {}))};
    entry_ = library_.loaded() ? library_.entry() : nullptr;
    if (entry_ == nullptr) {
      again.problem =
          "the node cannot load a new copy of the service's .so file; check that the state directory is "
          "writable and has free space";
    } else if (auto object = create_object(*entry_)) {
      object_ = *object;
    } else {
      again.problem = object.error().message;
    }
    return again;
  }

  CodeLeft unload() override {
    destroy_object();
    return abandoned_.empty() ? library_.close() : library_.keep(abandoned_);
  }

 private:
  void destroy_object() {
    if (object_ == nullptr || library_.has_detached_threads()) return;
    if (!destroy(*entry_, std::exchange(object_, nullptr)))
      abandoned_ =
          "the service's destructor called std::terminate, for example because a std::thread was not joined";
  }

  SharedObject library_;
  const PluginEntry* entry_;
  BaseService* object_;
  std::string name_, hash_;
  std::string abandoned_;  // why the object is destroyed in part only; empty: it is not
};

/// The loader's error message, with the name of the author's file instead of the copy.
std::string loader_message(const std::string& copy, const std::string& shown) {
  const char* error = ::dlerror();
  std::string message = error == nullptr ? "the dynamic loader gave no reason" : error;
  for (auto at = message.find(copy); at != message.npos; at = message.find(copy))
    message.replace(at, copy.size(), shown);
  return message;
}

template <class T>
T read_at(std::string_view bytes, std::size_t offset) {
  T value{};
  std::memcpy(&value, bytes.data() + offset, sizeof value);
  return value;
}

bool is_within(std::string_view bytes, std::uint64_t offset, std::uint64_t size) {
  return offset <= bytes.size() && size <= bytes.size() - offset;
}

}  // namespace

bool is_complete_library(std::string_view bytes) {
  if (bytes.size() < sizeof(Elf64_Ehdr) || std::memcmp(bytes.data(), ELFMAG, SELFMAG) != 0) return false;
  const auto head = read_at<Elf64_Ehdr>(bytes, 0);
  if (head.e_ident[EI_CLASS] != ELFCLASS64 || head.e_type != ET_DYN || head.e_phentsize != sizeof(Elf64_Phdr))
    return false;
  if (!is_within(bytes, head.e_phoff, std::uint64_t{head.e_phnum} * sizeof(Elf64_Phdr))) return false;
  if (!is_within(bytes, head.e_shoff, std::uint64_t{head.e_shnum} * head.e_shentsize)) return false;
  for (std::size_t i = 0; i < head.e_phnum; ++i) {
    const auto part = read_at<Elf64_Phdr>(bytes, head.e_phoff + i * sizeof(Elf64_Phdr));
    if (!is_within(bytes, part.p_offset, part.p_filesz)) return false;
  }
  return true;
}

std::string entry_problem(const PluginEntry& entry) {
  if (entry.abi != P2P_ABI)
    return "built for SDK ABI " + std::to_string(entry.abi) + ", but this node has " +
           std::to_string(P2P_ABI) + "; rebuild it";
  if (entry.size != sizeof(PluginEntry))
    return "the library's plugin entry table has " + std::to_string(entry.size) +
           " bytes, but this node expects " + std::to_string(sizeof(PluginEntry)) + "; rebuild it";
  if (entry.create == nullptr || entry.destroy == nullptr || entry.layout == nullptr)
    return "the library's entry point, which EXPORT_SERVICE defines, is incomplete; rebuild the service";
  if (entry.layout() != detail::layout_print<BaseService>())
    return "built with SDK headers that differ from this node's, although their ABI is also " +
           std::to_string(P2P_ABI) + "; rebuild it with those in sdk/include beside the program";
  return {};
}

std::string compiler_warning(std::string_view compiler) {
  if (compiler.empty() || std::isdigit(static_cast<unsigned char>(compiler[0])) == 0)
    return {};  // clang names itself
  const auto end = std::min(compiler.find('.'), compiler.size());
  int major = 0;
  for (const char c : compiler.substr(0, end)) major = major < 1000 ? major * 10 + (c - '0') : major;
  if (major >= 13) return {};
  return "built by g++ " + std::string(compiler) +
         ", which destroys some temporaries of a co_await expression twice; use clang++-19, or g++ 13";
}

HostingResult<BaseService*> create_object(const PluginEntry& entry) {
  try {
    if (BaseService* object = entry.create()) return object;
    return failed_step("load", "the constructor returned no object");
  } catch (const std::exception& error) {
    return failed_step("load", "the constructor threw an " + std::string(exception_heading) + error.what());
  } catch (...) {
    return failed_step("load", "the constructor threw an exception that is not a std::exception");
  }
}

HostingResult<LoadedService> load_library(const std::string& copy, const std::string& folder,
                                          const std::string& shown, std::string hash) {
  ::dlerror();
  SharedObject library(copy, folder);
  const auto give_up = [&](std::string why) {
    library.close();
    return failed_step("load", std::move(why), shown);
  };
  if (!library.loaded()) return give_up(loader_message(copy, shown));
  const PluginEntry* entry = library.entry();
  if (entry == nullptr) return give_up("no EXPORT_SERVICE; add EXPORT_SERVICE(YourClass) to the source");
  if (std::string problem = entry_problem(*entry); !problem.empty()) return give_up(std::move(problem));
  auto object = create_object(*entry);
  if (!object) return give_up(std::move(object.error().message));
  LoadedService loaded;
  loaded.warning = compiler_warning(entry->compiler == nullptr ? "" : entry->compiler);
  const std::string name = entry->service_name == nullptr ? folder : entry->service_name;
  loaded.instance =
      std::make_unique<LibraryInstance>(std::move(library), *entry, *object, name, std::move(hash));
  return loaded;
}

}  // namespace p2p
