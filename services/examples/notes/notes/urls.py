from django.forms.models import model_to_dict
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_POST

from notes.models import Note
from notes.tasks import count_words


@require_POST
def add(request: HttpRequest) -> HttpResponse:
    note = Note.objects.create(text=request.POST.get("text", ""))
    count_words.delay()
    return JsonResponse(model_to_dict(note))


def show(request: HttpRequest, number: int) -> HttpResponse:
    return JsonResponse(model_to_dict(get_object_or_404(Note, id=number)))


urlpatterns = [path("notes", add), path("notes/<int:number>", show), path("health", lambda request: HttpResponse())]
