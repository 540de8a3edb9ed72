import os

from celery import Celery
from django.apps import apps

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "notes.settings")
app = Celery("notes")
app.config_from_object("django.conf:settings", namespace="CELERY")


@app.task
def count_words() -> None:
    """Counts all notes that wait, because Celery 5.2 can lose a message that Redis sends while the worker stops."""
    for note in apps.get_model("notes.Note").objects.filter(words=None):
        note.words = len(note.text.split())
        note.save(update_fields=["words"])
