/* The German, French and Spanish phrases and synonyms that parsed_question.h knows. The format is in lexicon.h. */
#include "route/content/semantic/lexicon.h"

static const char *const german_phrases[] = {
	":bitte=denn=eigentlich=genau=doch=mal=leider=gern=gerne=hallo=danke=guten_tag=es=sich=am_besten=wirklich",
	"masculine:der feminine:die=eine neuter:das accusative:den=einen dative:dem=einem=einer a:ein "
	"i:ich=wir you:du one:man my:mein=meine=meinen=meinem=meiner=meines your:dein=deine=deinen=deinem=deiner "
	"me:mich=mir sie ihr er",
	"do:ist=sind=bin=lautet=lauten do+past:war=waren be:wird=werden=worden be+past:wurde=wurden "
	"have:hat=habe=haben=hast have?:gibt_es=es_gibt=haben_sie=bieten_sie "
	"can:kann=können=kannst=könnte=ist_es_möglich can+one:lässt_sich=lassen_sich may:darf=dürfen "
	"must:muss=müssen=brauche=braucht=brauchen=benötige=benötigt=benötigen=nötig=erforderlich "
	"should:soll=sollte=sollen not:nicht=kein=keine=keinen=keinem=keiner never:nie=niemals",
	"by:von=vom of:des to:zu=zum=zur=nach=ins for:für with:mit=per in:in=im on:auf=an=am from:aus about:über "
	"than:als if:wenn=falls before:vor without:ohne against:gegen until:bis since:seit through:durch "
	"between:zwischen under:unter and:und or:oder but:aber because:weil off:ab back:zurück",
	"what:was=welche=welcher=welches=welchen=welchem=was_für=wie_{heißt,lautet,lauten} who:wer by+who:von_wem "
	"whom:wen when:wann=um_{wie,wieviel,welche}_{,viel}_uhr where:wo "
	"why:warum=wieso=weshalb=aus_welchem_grund how:wie=auf_welche_weise=was_muss_ich_tun_um "
	"how_much:wieviel=wie_viel how_many:wie_viele how_long:wie_{lange,lang} how_often:wie_{oft,häufig} "
	"what_to_do:was_{soll,kann}_ich_tun=was_{mache,tue}_ich=was_tun "
	"how?+i:ich_{möchte,will}=ich_würde_{gern,gerne}=hilf_mir "
	"what?:{sag,sage,nenne,nenn,erkläre,erklär}_{,mir}={kannst,könntest}_du_mir_{,bitte}_{sagen,erklären}="
	"können_sie_mir_{,bitte}_{sagen,erklären}=ich_{möchte,will}_wissen=weißt_du "
	"give:{nenne,nenn,sag}_{,mir}_{ein,eine,einen} price:preis_{,für,von,des,der}",
	"customer_service:kundendienst=kundenservice=kundensupport password:passwort=kennwort "
	"phone:handy=smartphone=mobiltelefon car:auto=wagen photo:foto=bild app:app=anwendung "
	"document:unterlagen=dokumente product:artikel=produkt account:konto=account subscription:abo=abonnement "
	"computer:computer=rechner",
	NULL,
};

static const char *const german_synonyms[] = {
	"change:ändern=wechseln=bearbeiten=aktualisieren delete:löschen=entfernen start:beginnen=starten "
	"get:bekommen=erhalten=kriegen pay:zahlen=bezahlen price:kosten work:funktionieren=klappen "
	"contact:kontaktieren=erreichen make:erstellen=erzeugen use:benutzen=verwenden=nutzen buy:kaufen=erwerben "
	"send:senden=schicken=verschicken fix:reparieren=beheben find:finden take:dauern choose:wählen "
	"cancel:stornieren=annullieren check:prüfen=überprüfen reserve:buchen=reservieren fast:schnell=rasch",
	NULL,
};

static const char *const german_past[] = {
	"schreiben:schrieb=geschrieben finden:fand=gefunden erfinden:erfand=erfunden gewinnen:gewann=gewonnen "
	"verlieren:verlor=verloren kommen:kam=gekommen beginnen:begann=begonnen sterben:starb=gestorben "
	"singen:sang=gesungen",
	NULL,
};

static const char *const french_phrases[] = {
	":ne=n=donc=exactement=vraiment=svp=s_il_{vous,te}_plaît=bonjour=merci=est_ce_{que,qu}=t_{il,elle}=se=s",
	"masculine:le=un feminine:la=une plural:les :l i:je=j=nous you:tu=vous one:on=t_on my:mon=ma=mes=notre=nos "
	"your:ton=ta=tes=votre=vos me:me=m=moi il elle ce",
	"be:{est,sont}_{,il,elle,ils,elles}=suis=être=c_est be+past:été=était=étaient=fut have:a=ai=ont=avez "
	"have?:y_a_t_il=il_y_a=existe_t_il=avez_vous=proposez_vous "
	"can:peux=puis=peuvent=pouvez=peut_{,il,elle}=est_{il,ce}_possible_{de,d}={,il,c}_est_possible_{de,d} "
	"can+not:n_arrive_pas_à must:dois=doit=faut_{,il}=il_faut=nécessaire=nécessaires=requis "
	"should:devrais=devrait not:pas=aucun=aucune never:jamais",
	"from:de=d from+masculine:du from+plural:des to:à to+masculine:au to+plural:aux by:par for:pour with:avec "
	"in:dans through:en on:sur if:si before:avant after:après without:sans against:contre since:depuis "
	"between:entre under:sous during:pendant and:et or:ou but:mais",
	"what:que=qu=quoi=quel=quelle=quels=quelles=qu_est_ce_{que,qu}=c_est_quoi who:qui=qui_est_ce_qui "
	"when:quand=à_quelle_heure where:où why:pourquoi=pour_quelle_raison "
	"how:comment=comment_faire_pour=comment_fait_on_pour=de_quelle_{manière,façon}="
	"que_{,dois}_{,je}_faire_pour how_much:combien how_long:combien_de_temps how_often:à_quelle_fréquence "
	"what_to_do:que_{,dois,puis}_{,je}_faire_{,si} "
	"how?+i:je_{veux,voudrais,souhaite,souhaiterais}=j_aimerais=aide_moi_à "
	"what?:{dis,dites,donne,donnez,explique,expliquez}_{,moi}={peux,pouvez,pourrais,pourriez}_{tu,vous}_{me,m}_"
	"{dire,expliquer,donner,indiquer}=je_{veux,voudrais}_savoir=j_aimerais_savoir=sais_tu=savez_vous "
	"give:{dis,donne,donnez}_moi_{un,une,des} price:{prix,tarif,coût}_{,de,d,du,des} "
	"store:magasin=boutique way:moyen=moyens=mode=modes=méthode=méthodes product:article=produit "
	"app:application=appli package:colis=paquet car:voiture=auto discount:réduction=remise "
	"email:courriel=e_mail=mail=email",
	NULL,
};

static const char *const french_synonyms[] = {
	"change:changer=modifier delete:supprimer=effacer start:commencer=débuter get:obtenir=recevoir "
	"pay:payer=régler price:coûter work:fonctionner=marcher contact:contacter=joindre use:utiliser=employer "
	"fix:réparer=résoudre find:trouver take:prendre=prend=durer choose:choisir=sélectionner see:voir=consulter "
	"return:retourner=renvoyer fast:vite=rapidement",
	NULL,
};

static const char *const french_past[] = {
	"découvrir:découvert peindre:peint=peinte écrire:écrite construire:construite", NULL};

static const char *const spanish_phrases[] = {
	":por_favor=exactamente=realmente=hola=gracias=buenos_días",
	"masculine:el=un=algún feminine:la=una=alguna plural:los=las=unos=unas i:yo you:tú=usted one:se "
	"my:mi=mis=nuestro=nuestra your:tu=tus me:me su=sus lo le",
	"be:es=son=ser=sido be+past:fue=fueron=era stay:está=están=estoy have:ha=he=han=tiene=tengo=tienen "
	"have?:hay=existe=existen=ofrecen can:puede=pueden=es_posible can+i:puedo=podría=podemos "
	"not+can+i:no_{consigo,logro} must:hay_que={hace,hacen}_falta={,es}_necesario=necesita=necesitan=requiere "
	"must+i:tengo_que=necesito should:debe should+i:debo=debería will:{va,van,voy}_a "
	"not:no=ningún=ninguna never:nunca=jamás",
	"from:de from+masculine:del to:a to+masculine:al by:por for:para with:con in:en about:sobre=acerca_de if:si "
	"before:antes_de after:después_de without:sin against:contra until:hasta since:desde between:entre "
	"during:durante and:y or:o but:pero because:porque",
	"what:qué=que=cuál=cual=cuáles who:quién=quien=quiénes when:cuándo=cuando=a_qué_hora where:dónde=donde "
	"why:por_{qué,que}=por_qué_{razón,motivo} "
	"how:cómo=como=cómo_hago_para=de_qué_{manera,forma}=qué_{debo,tengo,hay}_{,que}_hacer_para "
	"how_much:cuánto=cuanto=cuánta how_many:cuántos=cuántas how_long+take:cuánto_{,tiempo}_{tarda,demora} "
	"how_long:cuánto_tiempo how_often:cada_cuánto=con_qué_frecuencia "
	"what_to_do:qué_hago_{,si}=qué_{,debo,puedo}_hacer_{,si} "
	"how?+i:quiero=quisiera=deseo=me_gustaría=ayúdame_a "
	"what?:dime=dígame=dame=explica=explícame={,me}_{puedes,podrías}_{decir,explicar,decirme,explicarme}="
	"{quiero,quisiera}_saber=me_gustaría_saber=sabes "
	"give:{dime,dame}_{un,una} price:cuesta=cuestan=vale={precio,coste,costo}_{,de,del,tiene} "
	"way:método=métodos=forma=formas=medio=medios product:artículo=producto app:aplicación=app "
	"phone:móvil=celular=teléfono car:coche=carro=auto computer:ordenador=computadora password:contraseña=clave "
	"email:correo_electrónico=email",
	NULL,
};

static const char *const spanish_synonyms[] = {
	"change:cambiar=modificar=actualizar delete:eliminar=borrar start:empezar=empieza=comenzar=comienza "
	"get:obtener=obtengo=conseguir=consigo=recibir find:encontrar=encuentro make:hacer=hago "
	"contact:contactar_{,con} use:usar=utilizar fix:arreglar=reparar=solucionar choose:elegir=elijo=escoger "
	"cancel:cancelar=anular add:añadir=agregar see:ver=veo=consultar return:devolver=devuelvo "
	"reset:restablecer=restablezco send:enviar=envío=mandar close:cerrar=cierro ask:pedir=pido=solicitar",
	NULL,
};

static const char *const spanish_past[] = {
	"escribir:escrito=escrita descubrir:descubierto=descubierta hacer:hizo=hecho=hecha construir:construyó",
	NULL,
};

const struct lexicon_lists lexicon_german = {german_phrases, german_synonyms, german_past};
const struct lexicon_lists lexicon_french = {french_phrases, french_synonyms, french_past};
const struct lexicon_lists lexicon_spanish = {spanish_phrases, spanish_synonyms, spanish_past};
