from django.conf import settings
from django.db import connection
from django.forms.models import model_to_dict
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_POST
from redis import Redis

from notes.models import Note
from notes.tasks import count_words

broker = Redis.from_url(settings.CELERY_BROKER_URL, socket_timeout=2)


@require_POST
def add(request: HttpRequest) -> HttpResponse:
    note = Note.objects.create(text=request.POST.get("text", ""))
    count_words.delay()
    return JsonResponse(model_to_dict(note))


def show(request: HttpRequest, number: int) -> HttpResponse:
    return JsonResponse(model_to_dict(get_object_or_404(Note, id=number)))


def health(request: HttpRequest) -> HttpResponse:
    """Logs in to both databases, so that a wrong password fails the check."""
    connection.ensure_connection()
    broker.ping()
    return HttpResponse()


urlpatterns = [path("notes", add), path("notes/<int:number>", show), path("health", health)]
