// Boxes: the std::string, Array or Object to which a Value points. Each thread keeps those that it has freed, small
// vectors with their storage, so a document like the last one is built almost without allocations.
//
// Not one arena for a document: a service may keep any part of it, and would then keep it all.
#pragma once

#include <cstddef>
#include <new>
#include <string>
#include <utility>
#include <vector>

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define P2P_PLAIN_BOXES 1
#endif
#endif

namespace p2p::detail {

#ifdef P2P_PLAIN_BOXES
constexpr bool reuses_boxes = false;  // it would hide use-after-free and data races
#else
constexpr bool reuses_boxes = true;
#endif

/// Up to `Most` pointers that this thread has given back. `Free` is called for the rest, and for all when the thread ends.
template <class T, std::size_t Most, void (*Free)(T*) noexcept>
class Spares {
 public:
  /// Null when there is none.
  [[nodiscard]] static T* take() noexcept { return stack.size == 0 ? nullptr : stack.spares[--stack.size]; }

  static void give(T* spare) noexcept {
    if (stack.size == stack.capacity && !begin()) return Free(spare);
    stack.spares[stack.size++] = spare;
  }

 private:
  struct Stack {
    T** spares;
    std::size_t size, capacity;
    bool has_begun;
  };
  struct Cleaner {
    ~Cleaner() {
      while (T* spare = take()) Free(spare);
      stack.capacity = 0;
      delete[] stack.spares;
    }
  };

  /// Makes room when the thread gives back its first one. False: there is none.
  static bool begin() noexcept {
    if (!reuses_boxes || std::exchange(stack.has_begun, true)) return false;
    thread_local const Cleaner cleaner;
    stack.spares = new (std::nothrow) T*[Most];
    stack.capacity = stack.spares == nullptr ? 0 : Most;
    return stack.capacity > 0;
  }

  static inline constinit thread_local Stack stack{};
};

template <class T>
void delete_box(T* box) noexcept {
  delete box;
}

// Enough for a document of some 30 KB. A thread keeps 450 KiB at most.
constexpr std::size_t max_spare_strings = 1024, max_spare_vectors = 512;
constexpr std::size_t max_spare_capacity = 8;  // items or members

inline void delete_bytes(void* bytes) noexcept { ::operator delete(bytes); }
using SpareStrings = Spares<void, max_spare_strings, &delete_bytes>;
template <class Vector>
using SpareVectors = Spares<Vector, max_spare_vectors, &delete_box<Vector>>;

template <class Text>
[[nodiscard]] std::string* make_string_box(Text&& text) {
  void* box = SpareStrings::take();
  if (box == nullptr) box = ::operator new(sizeof(std::string));
  try {
    return new (box) std::string(std::forward<Text>(text));
  } catch (...) {
    SpareStrings::give(box);
    throw;
  }
}

inline void free_box(std::string* box) noexcept {
  box->~basic_string();
  SpareStrings::give(box);
}

/// Empty, but perhaps with room for some items.
template <class Vector>
[[nodiscard]] Vector* make_vector_box() {
  Vector* box = SpareVectors<Vector>::take();
  return box != nullptr ? box : new Vector;
}

template <class Vector>
[[nodiscard]] Vector* make_vector_box(Vector items) {
  Vector* box = make_vector_box<Vector>();
  *box = std::move(items);
  return box;
}

template <class T>
void free_box(std::vector<T>* box) noexcept {
  if (box->capacity() > max_spare_capacity) *box = std::vector<T>();
  box->clear();
  SpareVectors<std::vector<T>>::give(box);
}

}  // namespace p2p::detail
